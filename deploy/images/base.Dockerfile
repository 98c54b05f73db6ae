# The start of each image's Dockerfile: scripts/images.sh appends the program's own file, and fills root/ with the program
# and its libraries. Only /var/lib/e2l is written, so run the images read-only.
#
# A collector records each health check as three events, so checks are rare.
FROM scratch
ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.version=$VERSION \
      org.opencontainers.image.revision=$REVISION \
      org.opencontainers.image.licenses=Apache-2.0
COPY --chown=65532:65532 state/ /var/lib/e2l/
USER 65532:65532
WORKDIR /var/lib/e2l
VOLUME /var/lib/e2l

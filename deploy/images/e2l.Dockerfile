LABEL org.opencontainers.image.title=e2l \
      org.opencontainers.image.description="Command line, console and portal of event2ledger"
ENV E2L_CONSOLE_LISTEN=0.0.0.0:7700
EXPOSE 7700 7800
HEALTHCHECK --interval=60s CMD ["e2l", "doctor"]
ENTRYPOINT ["e2l"]
COPY root/ /

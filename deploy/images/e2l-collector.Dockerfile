LABEL org.opencontainers.image.title=e2l-collector \
      org.opencontainers.image.description="Records a container engine's events on the event2ledger ledger"
# Started as root, it becomes this user, in the group of the engine's socket.
ENV E2L_COLLECTOR_USER=e2l E2L_COLLECTOR_METRICS_LISTEN=0.0.0.0:9465
EXPOSE 9465
HEALTHCHECK --interval=60s CMD ["e2l-collector", "health"]
ENTRYPOINT ["e2l-collector"]
COPY root/ /

LABEL org.opencontainers.image.title=e2l-peer \
      org.opencontainers.image.description="Keeps an actor's copy of the event2ledger ledger"
ENV E2L_PEER_METRICS_LISTEN=0.0.0.0:9464
EXPOSE 7051 9464
HEALTHCHECK --interval=60s CMD ["e2l-peer", "health"]
ENTRYPOINT ["e2l-peer"]
COPY root/ /

# A collector on every node. Each enrols under its host's name, and keeps its key and spool in that node's volume.
version: "3.9"
services:
  collector:
    image: ${E2L_REGISTRY:-}e2l-collector:0.2.0
    read_only: true
    # It gives root up at once, for its own user and the socket's group, whose number differs between nodes.
    user: "0"
    cap_drop: [ALL]
    cap_add: [SETUID, SETGID]
    networks: [host]
    environment: { E2L_COLLECTOR_TOKEN_FILE: /run/secrets/token }
    secrets:
      - { source: e2l-token, target: token, gid: "65532", mode: 0440 }
    volumes:
      - collector:/var/lib/e2l
      - /var/run/docker.sock:/var/run/docker.sock:ro
    # Swarm kills what is unhealthy, and a collector must go on spooling then.
    healthcheck: { disable: true }
    deploy:
      mode: global
      update_config: { order: stop-first }

networks:
  host: { external: true }
volumes:
  collector:
secrets:
  e2l-token: { external: true }

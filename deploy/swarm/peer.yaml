# One actor's peer. It must never run on another node, or with another volume.
version: "3.9"
services:
  peer:
    image: ${E2L_REGISTRY:-}e2l-peer:0.2.0
    read_only: true
    cap_drop: [ALL]
    networks: [host]
    volumes: ["e2l-peer:/var/lib/e2l"]
    # Swarm kills what is unhealthy, and a peer is so whenever the others are away.
    healthcheck: { disable: true }
    stop_grace_period: 30s
    deploy:
      placement:
        constraints: ["node.id == ${NODE:?set NODE to the id of the node that has the volume}"]
      update_config: { order: stop-first }

networks:
  host: { external: true }
volumes:
  e2l-peer: { external: true }

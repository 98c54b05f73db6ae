# A whole network on one machine. One volume has every actor's keys, so it is for trials.
x-confined: &confined
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  volumes: ["network:/var/lib/e2l"]

x-peer: &peer
  <<: *confined
  image: e2l-peer:0.2.0
  restart: unless-stopped
  depends_on: &founded
    init: { condition: service_completed_successfully }

services:
  init:
    <<: *confined
    image: e2l:0.2.0
    command: >-
      network init network --actors provider,developer,user
      --addresses provider:7051,developer:7051,user:7051

  provider:
    <<: *peer
    environment: { E2L_PEER_CONFIG: network/actors/provider/peer/peer.toml }
  developer:
    <<: *peer
    environment: { E2L_PEER_CONFIG: network/actors/developer/peer/peer.toml }
  user:
    <<: *peer
    environment: { E2L_PEER_CONFIG: network/actors/user/peer/peer.toml }

  collector:
    <<: *confined
    image: e2l-collector:0.2.0
    restart: unless-stopped
    depends_on: *founded
    # It gives root up at once, for its own user and the socket's group.
    user: "0"
    cap_add: [SETUID, SETGID]
    environment:
      E2L_COLLECTOR_CONFIG: network/actors/provider/collector-1/collector.toml
      # Usage counts a running container up to the last heartbeat.
      E2L_COLLECTOR_HEARTBEAT_EVERY_S: 30
    volumes:
      - network:/var/lib/e2l
      - /var/run/docker.sock:/var/run/docker.sock:ro

  console:
    <<: *confined
    image: e2l:0.2.0
    restart: unless-stopped
    depends_on: *founded
    command: console
    # The port is published on loopback only.
    environment: { E2L_NETWORK: network, E2L_TIMEOUT: 1m, E2L_CONSOLE_BEHIND_PROXY: "true" }
    ports: ["127.0.0.1:7700:7700"]

volumes:
  network:

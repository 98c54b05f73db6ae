# A provider alone: a peer, a collector and the portal. Each has only its own keys.
x-confined: &confined
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-daemon: &daemon
  <<: *confined
  restart: unless-stopped
  depends_on:
    init: { condition: service_completed_successfully }

services:
  init:
    <<: *confined
    image: e2l:0.2.0
    command: [portal, init, --name, "${NAME}", --url, "${URL}", --address, "peer:7051", --stamp-authorities, "${STAMP_AUTHORITIES:?name one in .env, or none}"]
    environment: { E2L_NETWORK: keys/network }
    volumes:
      - keys:/var/lib/e2l/keys
      - peer:/var/lib/e2l/peer
      - collector:/var/lib/e2l/collector
      - portal:/var/lib/e2l/portal

  peer:
    <<: *daemon
    image: e2l-peer:0.2.0
    volumes: ["peer:/var/lib/e2l"]

  collector:
    <<: *daemon
    image: e2l-collector:0.2.0
    # It gives root up at once, for its own user and the socket's group.
    user: "0"
    cap_add: [SETUID, SETGID]
    volumes:
      - collector:/var/lib/e2l
      - /var/run/docker.sock:/var/run/docker.sock:ro

  portal:
    <<: *daemon
    image: e2l:0.2.0
    command: portal
    working_dir: /var/lib/e2l/portal
    # Every setting can be a variable here, such as E2L_PORTAL_MAIL_SERVER.
    environment:
      E2L_PORTAL_NAME: ${NAME}
      E2L_PORTAL_URL: ${URL}
      E2L_PORTAL_LISTEN: 0.0.0.0:7800
      # The port is published on loopback only.
      E2L_PORTAL_BEHIND_PROXY: "true"
      E2L_STAMP_AUTHORITIES: ${STAMP_AUTHORITIES}
      E2L_TIMEOUT: 30s
    ports: ["127.0.0.1:7800:7800"]
    volumes: ["portal:/var/lib/e2l/portal"]

volumes:
  keys:
  peer:
  collector:
  portal:

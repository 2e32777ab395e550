# Three nodes and a front end in containers: `make up`, or without Go on this machine `docker compose up -d`.
# Works with docker-compose 1.29 and with docker compose 2. docs/operating/containers.md says more.
# DEMS_PORT is the front end's port on this machine (8080); profile "second" adds front end fe2 on DEMS_PORT_2 (8081).
# Profiles "n4" and "n5" each start a node for demsctl cluster add.
# For drills: DEMSD_ENABLE_FAULTS=true. Never where data matters.

x-server: &server
  image: ${DEMS_IMAGE:-dems}
  pull_policy: never # the service pki builds it; an image of this name in a registry is somebody else's
  restart: unless-stopped
  read_only: true # whatever is written goes into a volume
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 20s # a node hands leadership over first, a front end answers what is in progress
  cpus: 1
  mem_limit: 1g
  pids_limit: 256
  depends_on:
    pki:
      condition: service_completed_successfully
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

x-healthcheck: &healthcheck
  interval: 5s
  timeout: 5s
  retries: 3
  start_period: 30s

x-node: &node
  <<: *server
  command: [node]
  networks: [cluster]
  healthcheck:
    <<: *healthcheck
    test: [CMD, demsd, health, node]

x-node-environment: &node-environment
  DEMSD_LISTEN: :7000
  DEMSD_PEERS: n1=n1:7000,n2=n2:7000,n3=n3:7000
  DEMSD_IDLE_WHEN_REMOVED: "true" # the engine would restart a removed node for ever
  DEMSD_DATA_DIR: /data
  DEMSD_PKI_DIR: /pki
  DEMSD_ENABLE_FAULTS: "${DEMSD_ENABLE_FAULTS:-false}"
  GOMEMLIMIT: 900MiB # collect garbage harder before mem_limit ends the process

x-front-end: &front-end
  <<: *server
  command: [frontend]
  networks: [cluster, clients]
  healthcheck:
    <<: *healthcheck
    test: [CMD, demsd, health, frontend]

x-front-end-environment: &front-end-environment
  DEMSD_LISTEN: :8080
  DEMSD_PLAIN_HTTP: "true" # inside the container; outside, the port is open on loopback only
  DEMSD_NODES: ${DEMS_NODES:-n1:7000,n2:7000,n3:7000}
  DEMSD_PKI_DIR: /pki
  DEMSD_ENABLE_FAULTS: "${DEMSD_ENABLE_FAULTS:-false}"
  GOMEMLIMIT: 900MiB

services:
  # Makes the certificates that are missing or end soon, and ends. Each server gets to see its own key, and none that of the
  # authority or the one that signs tokens.
  pki:
    <<: *server
    build: . # for all services: builds of one tag at the same time collide
    command: [pki, all, --apart, --authority-dir, /authority, --dir, /servers, --nodes, "n1,n2,n3,n4,n5", --frontends, "fe1,fe2"]
    restart: "no"
    network_mode: none
    depends_on: []
    volumes:
      - authority:/authority
      - pki-n1:/servers/n1
      - pki-n2:/servers/n2
      - pki-n3:/servers/n3
      - pki-n4:/servers/n4
      - pki-n5:/servers/n5
      - pki-fe1:/servers/fe1
      - pki-fe2:/servers/fe2

  n1:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n1}
    volumes: ["n1:/data", "pki-n1:/pki:ro"]
  n2:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n2}
    volumes: ["n2:/data", "pki-n2:/pki:ro"]
  n3:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n3}
    volumes: ["n3:/data", "pki-n3:/pki:ro"]
  n4:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n4, DEMSD_PEERS: "n1=n1:7000,n2=n2:7000,n3=n3:7000,n4=n4:7000"}
    volumes: ["n4:/data", "pki-n4:/pki:ro"]
    profiles: [n4]
  n5:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n5, DEMSD_PEERS: "n1=n1:7000,n2=n2:7000,n3=n3:7000,n4=n4:7000,n5=n5:7000"}
    volumes: ["n5:/data", "pki-n5:/pki:ro"]
    profiles: [n5]

  fe1:
    <<: *front-end
    environment: {<<: *front-end-environment, DEMSD_ID: fe1, DEMSD_URL: "http://127.0.0.1:${DEMS_PORT:-8080}"}
    ports: ["127.0.0.1:${DEMS_PORT:-8080}:8080"]
    volumes: ["pki-fe1:/pki:ro"]
  fe2:
    <<: *front-end
    environment: {<<: *front-end-environment, DEMSD_ID: fe2, DEMSD_URL: "http://127.0.0.1:${DEMS_PORT_2:-8081}"}
    ports: ["127.0.0.1:${DEMS_PORT_2:-8081}:8080"]
    volumes: ["pki-fe2:/pki:ro"]
    profiles: [second]

networks:
  cluster: {internal: true} # nodes reach each other and front ends, and nothing else
  clients: {}

volumes:
  authority: {}
  pki-n1: {}
  pki-n2: {}
  pki-n3: {}
  pki-n4: {}
  pki-n5: {}
  pki-fe1: {}
  pki-fe2: {}
  n1: {}
  n2: {}
  n3: {}
  n4: {}
  n5: {}

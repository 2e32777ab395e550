# A DEMS cluster of three nodes and one front end, with backups. Start it with `make up`, or with `docker compose up -d`
# if you don't have Go. It works with Compose 1.29 and later. See docs/operating/containers.md.
#
# DEMS_PORT sets the front end's port on this machine (default 8080).
# The profile "second" adds another front end, fe2, on DEMS_PORT_2 (default 8081).
# The profiles "n4" and "n5" each start a spare node, which you can add with `demsctl cluster add`.
# DEMSD_ENABLE_FAULTS=true allows drills to inject faults. Never set it for a cluster with real data.
# DEMSD_SMTP and the other email variables are passed on to the front ends; see docs/reference/mail.md.

x-server: &server
  image: ${DEMS_IMAGE:-dems}
  pull_policy: never # the pki service builds the image; one with this name in a registry is not DEMS
  restart: unless-stopped
  read_only: true # the servers write only to their volumes
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 20s # time for a node to transfer leadership, and for a front end to finish its requests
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
  DEMSD_IDLE_WHEN_REMOVED: "true" # if a removed node exited, Docker would keep restarting it
  DEMSD_DATA_DIR: /data
  DEMSD_MEMBERS_FILE: /members/members.json # keeps a node from bootstrapping an empty cluster if /data is lost
  DEMSD_BACKUP_STAMP: /backup-status/succeeded
  DEMSD_ELECTION_TIMEOUT: "${DEMSD_ELECTION_TIMEOUT:-}"
  DEMSD_PKI_DIR: /pki
  DEMSD_ENABLE_FAULTS: "${DEMSD_ENABLE_FAULTS:-false}"
  GOMEMLIMIT: 900MiB # collect garbage more often near mem_limit, at which the process is killed

x-front-end: &front-end
  <<: *server
  command: [frontend]
  networks: [cluster, clients]
  healthcheck:
    <<: *healthcheck
    test: [CMD, demsd, health, frontend]

x-front-end-environment: &front-end-environment
  DEMSD_LISTEN: :8080
  DEMSD_PLAIN_HTTP: "true" # the port is published only on this machine's loopback interface
  DEMSD_NODES: ${DEMS_NODES:-n1:7000,n2:7000,n3:7000}
  DEMSD_PKI_DIR: /pki
  DEMSD_ENABLE_FAULTS: "${DEMSD_ENABLE_FAULTS:-false}"
  DEMSD_BACKUP_STAMP: /backup-status/succeeded
  DEMSD_PUBLIC_EVENTS: "${DEMSD_PUBLIC_EVENTS:-}"
  DEMSD_LANGUAGES: "${DEMSD_LANGUAGES:-}"
  DEMSD_SMTP: "${DEMSD_SMTP:-}"
  DEMSD_SMTP_PASSWORD_FILE: "${DEMSD_SMTP_PASSWORD_FILE:-}"
  DEMSD_SMTP_CA_FILE: "${DEMSD_SMTP_CA_FILE:-}"
  DEMSD_MAIL_FROM: "${DEMSD_MAIL_FROM:-}"
  DEMSD_MAIL_RATE: "${DEMSD_MAIL_RATE:-}"
  DEMSD_SIGN_IN_BUDGET: "${DEMSD_SIGN_IN_BUDGET:-}"
  DEMSD_NO_PAID_HOLDS: "${DEMSD_NO_PAID_HOLDS:-}"
  DEMSD_NO_ACCOUNT_LIMITS: "${DEMSD_NO_ACCOUNT_LIMITS:-}"
  DEMSD_PRIVACY_URL: "${DEMSD_PRIVACY_URL:-}"
  GOMEMLIMIT: 900MiB

# These files have the same absolute paths in the front ends. A mount can't be optional, so /dev/null replaces an unset one.
x-mail-files:
  - &smtp-password "${DEMSD_SMTP_PASSWORD_FILE:-/dev/null}:${DEMSD_SMTP_PASSWORD_FILE:-/unset/smtp-password}:ro"
  - &smtp-ca "${DEMSD_SMTP_CA_FILE:-/dev/null}:${DEMSD_SMTP_CA_FILE:-/unset/smtp-ca}:ro"

x-backup: &backup
  <<: *server
  entrypoint: [demsctl, --wait, snapshot]
  working_dir: /backups
  networks: [cluster] # which has no route to other machines
  volumes: ["backups:/backups", "backup-status:/backup-status", "authority:/authority:ro"]
  environment:
    DEMS_ENDPOINTS: http://fe1:8080
    NO_PROXY: fe1 # in case Docker is configured to give containers a proxy
    DEMS_KEY: /authority/tokens.key # a token would expire, and the backups would stop
    DEMSCTL_STAMP: /backup-status/succeeded
    USER: backup # the name in the audit log

# From this volume, the servers learn whether the backups work, and whether the cluster has lost anything that they saved.
x-backup-status: &backup-status "backup-status:/backup-status:ro"

services:
  # Creates missing certificates, renews those that expire soon, and then exits. Each server can read only its own private
  # key. The CA's key and the token-signing key stay in the volume "authority".
  pki:
    <<: *server
    build: . # only this service builds the shared image, because concurrent builds of one tag conflict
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
    volumes: ["n1:/data", "members-n1:/members", "pki-n1:/pki:ro", *backup-status]
  n2:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n2}
    volumes: ["n2:/data", "members-n2:/members", "pki-n2:/pki:ro", *backup-status]
  n3:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n3}
    volumes: ["n3:/data", "members-n3:/members", "pki-n3:/pki:ro", *backup-status]
  n4:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n4, DEMSD_PEERS: "n1=n1:7000,n2=n2:7000,n3=n3:7000,n4=n4:7000"}
    volumes: ["n4:/data", "members-n4:/members", "pki-n4:/pki:ro", *backup-status]
    profiles: [n4]
  n5:
    <<: *node
    environment: {<<: *node-environment, DEMSD_ID: n5, DEMSD_PEERS: "n1=n1:7000,n2=n2:7000,n3=n3:7000,n4=n4:7000,n5=n5:7000"}
    volumes: ["n5:/data", "members-n5:/members", "pki-n5:/pki:ro", *backup-status]
    profiles: [n5]

  fe1:
    <<: *front-end
    environment: {<<: *front-end-environment, DEMSD_ID: fe1, DEMSD_URL: "http://127.0.0.1:${DEMS_PORT:-8080}"}
    ports: ["127.0.0.1:${DEMS_PORT:-8080}:8080"]
    volumes: ["pki-fe1:/pki:ro", *backup-status, *smtp-password, *smtp-ca]
  fe2:
    <<: *front-end
    environment: {<<: *front-end-environment, DEMSD_ID: fe2, DEMSD_SPARE: "true", DEMSD_URL: "http://127.0.0.1:${DEMS_PORT_2:-8081}"}
    ports: ["127.0.0.1:${DEMS_PORT_2:-8081}:8080"]
    volumes: ["pki-fe2:/pki:ro", *backup-status, *smtp-password, *smtp-ca]
    profiles: [second]

  backup-log:
    <<: *backup
    command: [follow, log, --backups, full]
    depends_on: [fe1]
  backup:
    <<: *backup
    command: [rotate, full, --log-archive, log, --every, 1h]
    depends_on: [backup-log] # the log has to begin before the first backup

networks:
  cluster: {internal: true} # the nodes can reach only each other, the front ends and the backup services
  clients: {}

volumes:
  authority: {}
  backups: {}
  backup-status: {}
  pki-n1: {}
  pki-n2: {}
  pki-n3: {}
  pki-n4: {}
  pki-n5: {}
  pki-fe1: {}
  pki-fe2: {}
  members-n1: {}
  members-n2: {}
  members-n3: {}
  members-n4: {}
  members-n5: {}
  n1: {}
  n2: {}
  n3: {}
  n4: {}
  n5: {}

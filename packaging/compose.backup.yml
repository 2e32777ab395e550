# Adds hourly and continuous backups to ../docker-compose.yml. See "Back up the cluster" in docs/operating/containers.md.
# The backups are in a directory of this machine, so they survive the removal of Docker's volumes.

x-backup: &backup
  image: ${DEMS_IMAGE:-dems}
  pull_policy: never
  entrypoint: [demsctl, --wait, snapshot]
  user: "${DEMS_BACKUP_USER:?set it to the UID:GID that owns dems-backups}"
  working_dir: /backups
  volumes: ["./dems-backups:/backups"]
  networks: [clients]
  environment:
    DEMS_ENDPOINTS: http://fe1:8080
    NO_PROXY: fe1 # in case Docker is configured to give containers a proxy
    DEMS_TOKEN_FILE: token
    DEMSCTL_STAMP: status/succeeded
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

services:
  backup-log:
    <<: *backup
    command: [follow, log, --backups, full]
    depends_on: [fe1]
  backup:
    <<: *backup
    command: [rotate, full, --log-archive, log, --every, 1h]
    depends_on: [backup-log] # the log has to begin before the first backup

  # The front end raises the alarm if either service stops working.
  fe1:
    environment: {DEMSD_BACKUP_STAMP: /backup-status/succeeded}
    volumes: ["./dems-backups/status:/backup-status:ro"]

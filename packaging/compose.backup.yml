# Keeps the backups of ../docker-compose.yml in a directory of this machine, where other programs can read them, and where
# they survive the removal of all Docker volumes. See "Keep the backups in a directory" in docs/operating/containers.md.

x-backup: &backup
  user: "${DEMS_BACKUP_USER:?set it to the UID:GID that owns dems-backups}"
  volumes: ["./dems-backups:/backups", "./dems-backups/status:/backup-status"]
  environment:
    DEMS_KEY: "" # this user cannot read the token-signing key
    DEMS_TOKEN_FILE: token

x-server: &server
  volumes: ["./dems-backups/status:/backup-status:ro"]

services:
  backup-log: *backup
  backup: *backup
  n1: *server
  n2: *server
  n3: *server
  n4: *server
  n5: *server
  fe1: *server
  fe2: *server

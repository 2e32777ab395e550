# The DEMS image contains the three binaries, the current time zones, and the root certificates that are needed to connect
# to identity providers. You can build it in two ways:
#   docker build .   compiles in a container, and needs only Docker and internet access
#   make image       compiles on this machine, and needs Go but no registry (see packaging/Dockerfile.prebuilt)

FROM golang:1.27 AS build
# Update the time zones, because those in the base image and in Go can be many months old.
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends tzdata
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -funcalign=16" -o /image/programs/ ./cmd/...
RUN sh packaging/zones.sh /usr/share/zoneinfo /image/zoneinfo
# A new volume inherits the owner and permissions of the directory that it is mounted on.
RUN mkdir -p -m 700 /image/volumes/authority /image/volumes/data /image/volumes/members /image/volumes/pki \
    /image/volumes/backups /image/volumes/backup-status \
    /image/volumes/servers/n1 /image/volumes/servers/n2 /image/volumes/servers/n3 \
    /image/volumes/servers/n4 /image/volumes/servers/n5 /image/volumes/servers/n6 \
    /image/volumes/servers/n7 /image/volumes/servers/n8 /image/volumes/servers/n9 \
    /image/volumes/servers/fe1 /image/volumes/servers/fe2

# The final image has no shell, and runs as an unprivileged user. The servers shut down cleanly on SIGTERM.
FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /image/zoneinfo/ /usr/share/zoneinfo/
COPY --from=build /image/programs/ /usr/bin/
COPY --from=build --chown=65532:65532 /image/volumes/ /
USER 65532:65532
STOPSIGNAL SIGTERM
ENTRYPOINT ["demsd"]

# The image of DEMS: its three programs, the public CA roots, which identity providers need, and the current time zones.
# Two ways lead to it:
#   docker build .   compiles in a container; needs nothing but Docker and the internet
#   make image       compiles on this machine; needs Go and no registry: packaging/Dockerfile.prebuilt

FROM golang:1.26 AS build
# The zones of the base image, and those that are built into Go, can be many months old.
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends tzdata
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /image/programs/ ./cmd/...
RUN sh packaging/zones.sh /usr/share/zoneinfo /image/zoneinfo
# Volumes get owner and mode of the folders that they are mounted over.
RUN mkdir -p -m 700 /image/volumes/authority /image/volumes/data /image/volumes/pki \
    /image/volumes/servers/n1 /image/volumes/servers/n2 /image/volumes/servers/n3 \
    /image/volumes/servers/n4 /image/volumes/servers/n5 /image/volumes/servers/n6 \
    /image/volumes/servers/n7 /image/volumes/servers/n8 /image/volumes/servers/n9 \
    /image/volumes/servers/fe1 /image/volumes/servers/fe2

# No shell, no user but an unnamed one, and servers that end by SIGTERM.
FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /image/zoneinfo/ /usr/share/zoneinfo/
COPY --from=build /image/programs/ /usr/bin/
COPY --from=build --chown=65532:65532 /image/volumes/ /
USER 65532:65532
STOPSIGNAL SIGTERM
ENTRYPOINT ["demsd"]

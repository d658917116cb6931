# docker build -f cmd/packaging/Dockerfile --build-arg VERSION="$(cmd/packaging/version)" -t lockstep .
FROM --platform=$BUILDPLATFORM golang:1.27 AS build
ARG TARGETOS TARGETARCH
WORKDIR /source
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION
RUN version="$(cmd/packaging/version)" \
	&& CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags "-s -w -X lockstep/router/version.linked=$version" -o /image/usr/bin/lockstep ./cmd/lockstep \
	&& install -D /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ca-certificates.crt \
	&& install -d -m 1777 /image/tmp && install -d -m 700 -o 65532 -g 65532 /image/data /image/authority /image/certs /image/backups

# The program, the certificates for webhooks, and empty folders, from which new volumes take their owner.
FROM scratch
COPY --from=build /image /
USER 65532:65532
ENV LOCKSTEP_DATA=/data LOCKSTEP_DEBUG=127.0.0.1:7600
VOLUME /data
EXPOSE 7400 7500
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/lockstep"]
CMD ["--help"]

# An image that contains only the nekton command. Build it from the root of the repository:
#
#   docker build -f deploy/Dockerfile -t nekton .
#   docker run --rm -v keys:/etc/nekton nekton keygen /etc/nekton/keys
#   docker run --rm -v keys:/etc/nekton:ro nekton
#
# With --target worker, the image contains examples/shards instead, which stands for your application.
#
# GO_IMAGE replaces the image of the build stage. It needs only the go command, and no shell. Without a registry, deploy/go-image.sh
# makes one from the local Go installation.
ARG GO_IMAGE=golang:1.27
FROM ${GO_IMAGE} AS build
ENV CGO_ENABLED=0
WORKDIR /empty
WORKDIR /src
COPY . .
RUN ["go", "build", "-trimpath", "-o", "/", "./cmd/nekton", "./examples/shards"]

FROM scratch AS worker
COPY --from=build /shards /shards
COPY --from=build --chown=65532:65532 /empty /data
USER 65532:65532
ENTRYPOINT ["/shards"]

FROM scratch
COPY --from=build /nekton /nekton
# A new volume that is mounted here takes over the owner, so that nekton keygen can write to it.
COPY --from=build --chown=65532:65532 /empty /etc/nekton
USER 65532:65532
EXPOSE 7946/tcp 7946/udp 8080/tcp
ENTRYPOINT ["/nekton"]
CMD ["agent", "-keys", "/etc/nekton/keys", "-metrics", ":8080"]

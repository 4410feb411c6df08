# An image that contains only the nekton command. Build it from the root of the repository:
#
#   docker build -f deploy/Dockerfile -t nekton .
#   docker run --rm nekton version
FROM golang:1.25 AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /nekton ./cmd/nekton

FROM scratch
COPY --from=build /nekton /nekton
USER 65532:65532
EXPOSE 7946/tcp 7946/udp 8080/tcp
ENTRYPOINT ["/nekton"]
CMD ["agent", "-metrics", ":8080"]

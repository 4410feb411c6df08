# Adds examples/scheduler to compose.yaml, as a second cluster on the same network. .ci/containers builds it and creates its key.
x-scheduler: &scheduler
  image: ${COMPOSE_PROJECT_NAME}-go # any local image will do, since the program is static
  volumes: ["${NEKTON_CONTAINERS}/scheduler:/scheduler:ro", "${NEKTON_CONTAINERS}/scheduler.keys:/keys:ro"]
  stop_grace_period: 15s
  dns: 127.0.0.1
  dns_search: .

services:
  a: {<<: *scheduler, command: [/scheduler, -name, a, -keys, /keys, a, b, c]}
  b: {<<: *scheduler, command: [/scheduler, -name, b, -keys, /keys, a, b, c]}
  c: {<<: *scheduler, command: [/scheduler, -name, c, -keys, /keys, a, b, c]}

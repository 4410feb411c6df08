# An encrypted cluster of three agents, which vote, and three workers with random names, which own shards. In this directory:
#
#   docker compose up -d --build                the dashboard is at http://127.0.0.1:8081, and at :8082 and :8083 for the other agents
#   docker compose kill node-3                  watch the failure; "docker compose start node-3" ends it
#   docker compose up -d --scale worker=5       add workers; "docker compose logs -f worker" shows the shards move
#   docker compose exec node-1 /nekton doctor -keys /etc/nekton/keys localhost
#   docker compose down -v                      remove the cluster, its key and its data
#
# To rotate the key while the cluster runs:
#
#   docker compose run --rm keygen rotate 1 /etc/nekton/keys
#   docker compose run --rm keygen rotate 2 /etc/nekton/keys
#   docker compose run --rm keygen rotate 3 /etc/nekton/keys
#
# Compose has no rolling update. Add new workers with "docker compose up -d --no-recreate --scale worker=6", and then stop and remove the
# old containers.
#
# If you cannot pull the Go image from a registry, run these two commands, and then start without --build:
#
#   ./go-image.sh local-go
#   docker compose build --build-arg GO_IMAGE=local-go
#
# Docker operations look like this to the cluster:
#
#   stop, restart, scaling down   A graceful leave. A leader hands over its lease, and Serve its keys. nekton doctor finds no problem.
#   kill                          A process crash, or a host failure if Docker removes the address first. The finding is
#                                 "host unreachable".
#   pause                         A host failure, unless it is shorter than the suspicion timeout. A paused leader can resume after its
#                                 lease has expired, so it needs fencing tokens. The finding is "process unresponsive".
#   network disconnect            A host failure. After "network connect" the member rejoins, even at another address. The finding is
#                                 "host unreachable".

x-nekton: &nekton
  build: {context: .., dockerfile: deploy/Dockerfile}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-member: &member
  <<: *nekton
  depends_on:
    keygen: {condition: service_completed_successfully}
  restart: unless-stopped
  # Docker forwards the name of a stopped service to the host's name server, and a node would try to join whatever that returns.
  # These two lines keep look-ups inside the network. Remove them from a service that needs other names.
  dns: 127.0.0.1
  dns_search: .

x-voter: &voter
  <<: *member
  command:
    - agent
    - -cluster=compose
    - -join=node-1,node-2,node-3
    - -voters=node-1,node-2,node-3
    - -keys=/etc/nekton/keys
    - -metrics=:8080
    - -dashboard
    - -hide-shards
  volumes: ["keys:/etc/nekton:ro"]

services:
  # Creates the key at the first start, and keeps it afterward. No other service can write to the volume.
  keygen:
    <<: *nekton
    command: [keygen, /etc/nekton/keys]
    volumes: ["keys:/etc/nekton"]
    network_mode: none

  # A node's name is its host name, and voters need stable names. Members talk to each other on the Compose network; the cluster port is
  # published only for nekton doctor and the other queries. The dashboard has no authentication, so all ports stay on 127.0.0.1.
  node-1:
    <<: *voter
    hostname: node-1
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:7946:7946"]
  node-2:
    <<: *voter
    hostname: node-2
    ports: ["127.0.0.1:8082:8080"]
  node-3:
    <<: *voter
    hostname: node-3
    ports: ["127.0.0.1:8083:8080"]

  # examples/shards stands for your application, and the volume "data" for its database. Each replica is named after its container ID.
  worker:
    <<: *member
    build: {context: .., dockerfile: deploy/Dockerfile, target: worker}
    depends_on: # Compose stops services in the reverse order, and a handoff needs the voters
      keygen: {condition: service_completed_successfully}
      node-1: {condition: service_started}
      node-2: {condition: service_started}
      node-3: {condition: service_started}
    command:
      - -cluster=compose
      - -voters=node-1,node-2,node-3
      - -keys=/etc/nekton/keys
      - -data=/data
      - node-1 # the seeds
      - node-2
      - node-3
    volumes: ["keys:/etc/nekton:ro", "data:/data"]
    scale: 3
    stop_grace_period: 30s # a handoff can take 20 s, and the default is 10 s

volumes:
  keys:
  data:

# Three nodes on one machine, to try Troupe: docker compose up
# Clients use the ports 7001 to 7003, and the live view is at http://127.0.0.1:7201/.
# There is no password and no TLS, so the ports are published on loopback only. See docs/operate/containers.md.
name: troupe

x-node: &node
  image: troupe
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  mem_limit: 768m
  environment:
    TROUPE_PEERS: 1=one:7100,2=two:7100,3=three:7100
    TROUPE_CLIENT: "[::]:6379"
    TROUPE_HTTP: "[::]:8080"
    TROUPE_INSECURE: "true"
    TROUPE_MAX_MEMORY: 256MiB
    TROUPE_SEGMENT_SIZE: 16MiB
    TROUPE_AT: 127.0.0.1:6379 # For the verbs, such as: docker compose exec one troupe status
  healthcheck: # Healthy while the node knows a leader.
    test: [CMD, troupe, status]
    interval: 10s
    start_period: 60s

services:
  one:
    <<: *node
    build: {context: ., dockerfile: packaging/Dockerfile}
    command: node --id 1 --data /var/lib/troupe
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:7201:8080"]
    volumes: ["one:/var/lib/troupe"]
  two:
    <<: *node
    command: node --id 2 --data /var/lib/troupe
    ports: ["127.0.0.1:7002:6379", "127.0.0.1:7202:8080"]
    volumes: ["two:/var/lib/troupe"]
  three:
    <<: *node
    command: node --id 3 --data /var/lib/troupe
    ports: ["127.0.0.1:7003:6379", "127.0.0.1:7203:8080"]
    volumes: ["three:/var/lib/troupe"]

volumes: {one: {}, two: {}, three: {}}

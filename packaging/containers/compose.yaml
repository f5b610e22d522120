# Three nodes on one machine; docs/operating/containers.md explains them.
#
# They have no password. Their ports are published only on the loopback address, but every container on this project's
# network can reach them.
name: lockstep

x-node: &node
  image: lockstep
  build:
    context: ../..
    dockerfile: packaging/containers/Containerfile
  restart: unless-stopped
  environment:
    LOCKSTEP_PEERS: 1=node-1:17001,2=node-2:17001,3=node-3:17001
    LOCKSTEP_INIT: "yes"
    LOCKSTEP_PROTECTED_MODE: "no"
  healthcheck:
    test: [CMD, curl, --fail, --silent, http://127.0.0.1:8081/readyz]
    interval: 5s
    start_period: 5m

services:
  node-1:
    <<: *node
    command: [server, --id, "1", --advertise, "node-1:7001"]
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:8081:8081"]
    volumes: ["node-1:/data"]
  node-2:
    <<: *node
    command: [server, --id, "2", --advertise, "node-2:7001"]
    ports: ["127.0.0.1:7002:7001", "127.0.0.1:8082:8081"]
    volumes: ["node-2:/data"]
  node-3:
    <<: *node
    command: [server, --id, "3", --advertise, "node-3:7001"]
    ports: ["127.0.0.1:7003:7001", "127.0.0.1:8083:8081"]
    volumes: ["node-3:/data"]

volumes:
  node-1:
  node-2:
  node-3:

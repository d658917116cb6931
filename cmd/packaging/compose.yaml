# Three nodes with a volume each, TLS, authentication and continuous backups. In this folder:
#
#   docker compose build n1
#   docker compose run --rm authority cert ca --dir /authority
#   for n in n1 n2 n3; do docker compose run --rm authority cert node $n --host $n --dir /authority --out /certs; done
#   docker compose up --detach
#   docker compose exec n1 lockstep cluster init
#   docker compose exec n1 lockstep status --token-file /data/recovery.token
#   docker compose cp n1:/certs/ca.crt .
#
# Keep the admin token that cluster init prints. Clients use it and ca.crt at any node:
# https://127.0.0.1:7400, 7401 and 7402.
#
# A node that has lost its volume neither starts nor creates a second cluster. This lets it rejoin:
#
#   REPLACE_N1=true docker compose up --detach --wait n1
#
# If all nodes are lost, run cluster init again, and then lockstep cluster restore: see router/docs/backups.md.
name: lockstep
x-node: &node
  image: lockstep
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 45s
  environment:
    LOCKSTEP_JOIN: n1:7500,n2:7500,n3:7500 # new nodes wait for cluster init
    LOCKSTEP_HTTP_LISTEN: ':7400' # a recreated container has another address
    LOCKSTEP_RAFT_LISTEN: ':7500'
    LOCKSTEP_CACERT: /certs/ca.crt
    LOCKSTEP_BACKUP_DIR: /backups # to survive this machine, mount another one's folder, or give s3://BUCKET/PREFIX
    LOCKSTEP_BACKUP_CLUSTER: continuous
    LOCKSTEP_MEMORY: 1GiB # otherwise each takes up to a quarter of the machine
    LOCKSTEP_SERVER: localhost:7400 # for docker compose exec
  healthcheck: {test: [CMD, lockstep, group, list, --token-file, /data/recovery.token], interval: 5s, start_period: 5m}
services:
  n1:
    <<: *node
    build: {context: ../.., dockerfile: cmd/packaging/Dockerfile}
    command: [serve, --name, n1, --http, 'n1:7400', --raft, 'n1:7500', --cert, /certs/n1.crt, --key, /certs/n1.key, '--replace=${REPLACE_N1:-false}']
    ports: ['127.0.0.1:7400:7400']
    volumes: ['n1:/data', 'certs:/certs:ro', 'backups:/backups']
  n2:
    <<: *node
    command: [serve, --name, n2, --http, 'n2:7400', --raft, 'n2:7500', --cert, /certs/n2.crt, --key, /certs/n2.key, '--replace=${REPLACE_N2:-false}']
    ports: ['127.0.0.1:7401:7400']
    volumes: ['n2:/data', 'certs:/certs:ro', 'backups:/backups']
  n3:
    <<: *node
    command: [serve, --name, n3, --http, 'n3:7400', --raft, 'n3:7500', --cert, /certs/n3.crt, --key, /certs/n3.key, '--replace=${REPLACE_N3:-false}']
    ports: ['127.0.0.1:7402:7400']
    volumes: ['n3:/data', 'certs:/certs:ro', 'backups:/backups']
  authority: # only it has ca.key, and it runs only on request
    image: lockstep
    pull_policy: never
    profiles: [tools]
    network_mode: none
    volumes: ['authority:/authority', 'certs:/certs']
volumes: {n1: {}, n2: {}, n3: {}, authority: {}, certs: {}, backups: {}}

# Three replicas of the database on one machine. In the unpacked archive for Linux:
#   echo "SYNOD_PEER_SECRET=$(openssl rand -hex 32)" > deploy/sql.env
#   echo "SYNOD_TOKEN=$(openssl rand -hex 16)" >> deploy/sql.env
#   docker compose -f deploy/compose-sql.yaml --env-file deploy/sql.env up --build --detach --wait
# Clients have no TLS, so their ports are published only on this machine. For a load balancer, see docs/database/server.md.
name: synod-sql

x-replica: &replica
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  command: [sql, serve]
  environment:
    SYNOD_DISCOVER: sql-1,sql-2,sql-3
    SYNOD_CLUSTER_SIZE: "3"
    SYNOD_PEER_SECRET: ${SYNOD_PEER_SECRET:?set it to a secret of at least 16 characters}
    SYNOD_TOKEN: ${SYNOD_TOKEN:?set it to a token of at least 16 characters}
    SYNOD_DATA_DIR: /var/lib/synod/data
    SYNOD_LISTEN_CLIENT_URLS: http://0.0.0.0:8080
    # The image's health check asks here.
    SYNOD_LISTEN_METRICS_URLS: http://0.0.0.0:2381
    SYNOD_BACKUP_DIR: /var/backups/synod
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  restart: unless-stopped
  # A replica drains for up to 12 s, and then hands over its work.
  stop_grace_period: 30s

services:
  sql-1:
    <<: *replica
    hostname: sql-1
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["sql-1:/var/lib/synod", "backups:/var/backups/synod"]
  sql-2:
    <<: *replica
    hostname: sql-2
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["sql-2:/var/lib/synod", "backups:/var/backups/synod"]
  sql-3:
    <<: *replica
    hostname: sql-3
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["sql-3:/var/lib/synod", "backups:/var/backups/synod"]

volumes:
  sql-1:
  sql-2:
  sql-3:
  backups:

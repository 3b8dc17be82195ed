# Three members on one machine. In the unpacked archive for Linux:
#   echo "SYNOD_PEER_SECRET=$(openssl rand -hex 32)" > deploy/.env
#   docker compose -f deploy/compose.yaml up --build --detach --wait
# Clients have no TLS and no users, so their ports are published only on this machine.
name: synod

x-member: &member
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  environment:
    SYNOD_DISCOVER: synod-1,synod-2,synod-3
    SYNOD_CLUSTER_SIZE: "3"
    SYNOD_PEER_SECRET: ${SYNOD_PEER_SECRET:?set it to a secret of at least 16 characters}
    SYNOD_AUTO_COMPACTION_RETENTION: 1h
    SYNOD_BACKUP_DIR: /var/backups/synod
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 1g
  restart: unless-stopped
  stop_grace_period: 15s

services:
  synod-1:
    <<: *member
    hostname: synod-1
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["synod-1:/var/lib/synod", "backups:/var/backups/synod"]
  synod-2:
    <<: *member
    hostname: synod-2
    ports: ["127.0.0.1:12379:2379"]
    volumes: ["synod-2:/var/lib/synod", "backups:/var/backups/synod"]
  synod-3:
    <<: *member
    hostname: synod-3
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["synod-3:/var/lib/synod", "backups:/var/backups/synod"]

volumes:
  synod-1:
  synod-2:
  synod-3:
  backups:

# A Citus coordinator and two workers, ready for payonce migrate --distribute: see docs/scaling.md.
# The passwords are for a first look only.
x-environment: &environment
  POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:-postgres}
  PGPASSWORD: ${POSTGRES_PASSWORD:-postgres}
  OWNER_PASSWORD: ${OWNER_PASSWORD:-owner}
  SERVER_PASSWORD: ${SERVER_PASSWORD:-server}

x-node: &node
  image: citusdata/citus:12.1.6
  command: [postgres, -c, wal_level=logical, -c, max_connections=300, -c, citus.node_connection_timeout=2s, -c, citus.max_adaptive_executor_pool_size=1]
  environment: *environment
  shm_size: 256mb
  healthcheck:                      # check over TCP, which is off during the first initialization
    test: [CMD, pg_isready, --host=127.0.0.1, --username=postgres]
    interval: 2s
    retries: 30

services:
  coordinator:
    <<: *node
    volumes: ["coordinator:/var/lib/postgresql/data"]
    ports: ["127.0.0.1:${COORDINATOR_PORT:-5440}:5432"]

  worker-1:
    <<: *node
    volumes: ["worker-1:/var/lib/postgresql/data"]

  worker-2:
    <<: *node
    volumes: ["worker-2:/var/lib/postgresql/data"]

  setup:
    image: citusdata/citus:12.1.6
    entrypoint: [sh, -ec]
    command:
      - |
        for node in coordinator worker-1 worker-2; do psql -U postgres -h $$node -f /setup/node.sql; done
        psql -U postgres -h coordinator -v coordinator=coordinator:5432 -v workers=worker-1:5432,worker-2:5432 -f /setup/join.sql
    environment: *environment
    volumes: [".:/setup:ro"]
    healthcheck: {disable: true}
    depends_on:
      coordinator: {condition: service_healthy}
      worker-1: {condition: service_healthy}
      worker-2: {condition: service_healthy}

volumes:
  coordinator:
  worker-1:
  worker-2:

# PostgreSQL with pg_cron, the providers' simulator and the server, each in a
# container: `make up`. The passwords and keys here are for a first look only;
# docs/deploy.md says what to change.
services:
  database:
    build: deploy/database
    image: payonce-database
    environment:
      OWNER_PASSWORD: ${OWNER_PASSWORD:-owner}
      SERVER_PASSWORD: ${SERVER_PASSWORD:-server}
    volumes: ["database:/var/lib/postgresql/data"]
    shm_size: 256mb
    healthcheck:                    # over TCP: while the cluster is made there is no TCP
      test: [CMD, pg_isready, --host=127.0.0.1, --dbname=payonce, --username=payonce_server]
      interval: 2s
      retries: 30

  migrate:
    image: payonce
    command: [migrate, --schedule-purge]
    environment:
      PAYONCE_DATABASE_URL: postgres://payonce_owner@database:5432/payonce
      PGPASSWORD: ${OWNER_PASSWORD:-owner}  # by itself: in a URL, /, @ and % would mean something else
    depends_on:
      database: {condition: service_healthy}

  simulator:
    image: payonce
    entrypoint: [/pspsim, --listen=0.0.0.0:9090, --keys-dir=/data/keys, "--notify-url=http://server:8080"]
    command: []
    volumes: ["simulator:/data"]    # the keys of both sides
    ports: ["127.0.0.1:${SIMULATOR_PORT:-9090}:9090"]
    healthcheck:
      test: [CMD, /payonce, healthcheck, "http://127.0.0.1:9090/healthz"]
      interval: 2s
      retries: 30

  server:
    image: payonce
    command: [serve]
    environment:
      PAYONCE_DATABASE_URL: postgres://payonce_server@database:5432/payonce
      PGPASSWORD: ${SERVER_PASSWORD:-server}
      PAYONCE_OUTBOX_URL: ${OUTBOX_URL:-http://simulator:9090/messages}
      PAYONCE_OUTBOX_SECRET: ${OUTBOX_SECRET:-}  # scripts/compose.sh puts one into .env
      # The rest is for the simulator, whose account no other system uses.
      PAYONCE_NUMBER_PREFIX: ${NUMBER_PREFIX:-none}
      PAYONCE_ALIPAY_APP_ID: "2021000000000001"
      PAYONCE_ALIPAY_PRIVATE_KEY_FILE: /data/keys/alipay-merchant.pem
      PAYONCE_ALIPAY_PUBLIC_KEY_FILE: /data/keys/alipay-public.pem
      PAYONCE_ALIPAY_NOTIFY_URL: http://server:8080/webhooks/alipay
      PAYONCE_ALIPAY_LINK_LIFETIME: 30m
      PAYONCE_ALIPAY_GATEWAY_URL: http://simulator:9090/alipay/gateway.do
      PAYONCE_STRIPE_SECRET_KEY_FILE: /data/keys/stripe-secret-key.txt
      PAYONCE_STRIPE_WEBHOOK_SECRET_FILE: /data/keys/stripe-webhook-secret.txt
      PAYONCE_STRIPE_BASE_URL: http://simulator:9090/stripe
    volumes: ["simulator:/data:ro"]
    ports: ["127.0.0.1:${PAYONCE_PORT:-8080}:8080"]
    depends_on:
      migrate: {condition: service_completed_successfully}
      simulator: {condition: service_healthy}
    healthcheck:
      test: [CMD, /payonce, healthcheck]
      interval: 5s
    restart: unless-stopped
    stop_grace_period: 60s          # above --stop-within and what halted requests take
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

volumes:
  database:
  simulator:

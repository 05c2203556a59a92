services:
  database:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it in .env}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: ["CMD", "pg_isready", "-U", "postgres", "-h", "127.0.0.1"]  # check over TCP, which is off during initialization
      interval: 2s

  migrate:
    image: payonce
    command: ["migrate"]
    environment: &database
      PAYONCE_DATABASE_URL: postgres://postgres@database:5432/postgres
      PGPASSWORD: ${POSTGRES_PASSWORD}
    depends_on:
      database: {condition: service_healthy}

  guard:
    image: payonce
    command:
      - proxy
      - --upstream=http://shop:9000
      - --listen=0.0.0.0:8080
      - --probe-listen=0.0.0.0:8081
      - --routes=/etc/payonce/routes.yaml
    environment: *database
    volumes: ["./routes.yaml:/etc/payonce/routes.yaml:ro"]
    ports: ["8080:8080"]
    depends_on:
      migrate: {condition: service_completed_successfully}

  shop:                             # your service: it publishes no port of its own
    image: shop

volumes:
  data:

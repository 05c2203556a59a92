# PostgreSQL for the tests: Debian's 15 with pg_cron and plpgsql_check.
FROM debian:bookworm-slim

RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        postgresql-15 postgresql-15-cron postgresql-15-plpgsql-check \
    && rm -rf /var/lib/apt/lists/*

USER postgres
ENV PATH=/usr/lib/postgresql/15/bin:$PATH PGDATA=/var/lib/postgresql/data
RUN printf 'payonce\n' >/tmp/password \
    && initdb --username postgres --pwfile /tmp/password --auth scram-sha-256 --encoding UTF8 --locale C \
    && rm /tmp/password \
    && echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"

EXPOSE 5432
STOPSIGNAL SIGINT
# Test data is not needed after a crash; nothing but a test may run like this.
CMD ["postgres", \
    "-c", "listen_addresses=*", "-c", "max_connections=300", \
    "-c", "fsync=off", "-c", "synchronous_commit=off", "-c", "full_page_writes=off", \
    "-c", "shared_preload_libraries=pg_cron", "-c", "cron.database_name=postgres", \
    "-c", "cron.use_background_workers=on"]

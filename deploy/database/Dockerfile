# PostgreSQL 15 with pg_cron, from Debian's packages.
FROM debian:bookworm-slim

RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends postgresql-15 postgresql-15-cron \
    && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/15 \
    && install -d -o postgres -g postgres -m 700 /var/lib/postgresql/data
COPY start.sh setup.sql /

USER postgres
ENV PATH=/usr/lib/postgresql/15/bin:$PATH
EXPOSE 5432
# SIGINT is PostgreSQL's fast shutdown, which ends open sessions.
STOPSIGNAL SIGINT
CMD ["/start.sh"]

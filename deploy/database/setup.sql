-- Creates the database payonce and two login roles. payonce_owner owns and migrates the schemas. The server logs in as
-- payonce_server. That role is a member of payonce_app, which may call payonce's functions. It cannot read or write
-- the keys or payments directly.
\getenv owner_password OWNER_PASSWORD
\getenv server_password SERVER_PASSWORD
CREATE ROLE payonce_app NOLOGIN;
CREATE ROLE payonce_owner LOGIN PASSWORD :'owner_password';
CREATE ROLE payonce_server LOGIN PASSWORD :'server_password' IN ROLE payonce_app;
ALTER ROLE payonce_server SET lock_timeout = '5s';
ALTER ROLE payonce_server SET idle_in_transaction_session_timeout = '1min';
CREATE DATABASE payonce OWNER payonce_owner ENCODING 'UTF8' TEMPLATE template0;
-- payonce_app spans the cluster, so its members in other databases must not connect to this one.
REVOKE CONNECT ON DATABASE payonce FROM PUBLIC;
GRANT CONNECT ON DATABASE payonce TO payonce_server;
\connect payonce
CREATE EXTENSION pg_cron;
GRANT USAGE ON SCHEMA cron TO payonce_owner;

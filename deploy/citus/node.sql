-- Run with psql on every node, as a superuser, before join.sql. The passwords must be the same everywhere.
\set ON_ERROR_STOP on
\getenv superuser_password POSTGRES_PASSWORD
\getenv owner_password OWNER_PASSWORD
\getenv server_password SERVER_PASSWORD

-- An existing database and its roles are kept.
SELECT 'CREATE ROLE payonce_app NOLOGIN' WHERE to_regrole('payonce_app') IS NULL \gexec
SELECT format('CREATE ROLE payonce_owner LOGIN PASSWORD %L', :'owner_password') WHERE to_regrole('payonce_owner') IS NULL \gexec
SELECT format('CREATE ROLE payonce_server LOGIN PASSWORD %L IN ROLE payonce_app', :'server_password') WHERE to_regrole('payonce_server') IS NULL \gexec
-- payonce_app spans the cluster, so a new database is closed to its other members.
SELECT 'CREATE DATABASE payonce OWNER payonce_owner ENCODING ''UTF8'' TEMPLATE template0',
       'REVOKE CONNECT ON DATABASE payonce FROM PUBLIC',
       'GRANT CONNECT ON DATABASE payonce TO payonce_server'
 WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'payonce') \gexec

\connect payonce
CREATE EXTENSION IF NOT EXISTS citus;
-- A node connects to the other nodes as the role that runs the query, so store each role's password. Node ID 0 means
-- that the password applies to all nodes.
INSERT INTO pg_dist_authinfo (nodeid, rolename, authinfo)
SELECT 0, r.name, format('password=''%s''', regexp_replace(r.password, '[\\'']', '\\\&', 'g'))
  FROM (VALUES (current_user, :'superuser_password'), ('payonce_owner', :'owner_password'), ('payonce_server', :'server_password')) AS r (name, password)
    ON CONFLICT (nodeid, rolename) DO UPDATE SET authinfo = excluded.authinfo;

// Package integration tests the guard and its adapters against PostgreSQL. PAYONCE_TEST_DATABASE_URL must be a
// superuser's URL on a disposable server: the tests create a database and roles, and two of them briefly change the
// server's replication settings. If others use that server, pass -skip Standby.
package integration

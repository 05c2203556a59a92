// Package integration tests the guard and its adapters against PostgreSQL. The conformance suite runs these tests.
// They need a database with the guard's SQL and a table named orders. DATABASE_URL and ADMIN_URL must both point to
// that database, and ADMIN_URL must connect as a superuser.
package integration

// Package integration tests the guard and its adapters against PostgreSQL. The conformance
// suite runs it with a DATABASE_URL whose database has the guard and the table orders, and
// with a superuser's ADMIN_URL for the same database.
package integration

// Package integration tests the guard and its adapters against PostgreSQL. The conformance suite runs it with two URLs
// for the same database: DATABASE_URL, and ADMIN_URL for a superuser. That database must have the guard's SQL and a
// table named orders.
package integration

// Package constructors tests the Go package with the constructors of pgx 5.14, such as pgxpool.New2. It is a separate
// module, because pgx may still change them. The conformance suite runs it with DATABASE_URL set.
package constructors

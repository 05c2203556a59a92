package postgres

import (
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// isStaleCatalog reports whether a migration changed the schema during a call. PostgreSQL has rolled the call back,
// and a retry sees the new schema.
func isStaleCatalog(reported *pgconn.PgError) bool {
	switch reported.Code {
	case "42703", "42883", "42P01", "42704": // no such column, function, table, type
		return true
	case "XX000": // PostgreSQL and Citus never translate these messages
		return strings.HasPrefix(reported.Message, "could not open relation with OID ") ||
			strings.HasPrefix(reported.Message, "could not find valid entry for shard ") || // Citus split the shard
			strings.HasPrefix(reported.Message, "cache lookup failed for ")
	}
	return isStaleStatement(reported)
}

// isStaleStatement reports whether a prepared statement failed because its result type has changed. Such a statement
// keeps failing until its connection is closed.
func isStaleStatement(reported *pgconn.PgError) bool {
	return reported.Code == "0A000" && reported.Routine == "RevalidateCachedQuery"
}

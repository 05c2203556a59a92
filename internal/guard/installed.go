package guard

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/sql"
)

// CheckInstalled returns an error with instructions if the guard is missing or too old. A newer guard is accepted,
// because another service may share the guard and upgrade it.
func CheckInstalled(ctx context.Context, db DB) error {
	const undefinedFunction, undefinedSchema = "42883", "3F000"
	_, err := scanBool(db.QueryRow(ctx, fmt.Sprintf("SELECT guard.require_version(%d)", sql.GuardVersion)),
		"look for the guard")
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok &&
		(refusal.Code == undefinedFunction || refusal.Code == undefinedSchema) {
		return errors.New("the guard is missing or too old: " +
			"run `payonce sql | psql` for the guard alone, or `payonce migrate`")
	}
	return err
}

package guard

import (
	"context"
	"errors"
)

// CheckInstalled returns an error that says what to do unless the database has the newest
// function that this package calls. A newer guard is fine: a service may share and upgrade it.
func CheckInstalled(ctx context.Context, db DB) error {
	installed, err := scanBool(db.QueryRow(ctx, "SELECT pg_catalog.to_regprocedure('guard.close_requests(text[], text[], text[], int[], text[], bytea[])') IS NOT NULL"), "look for the guard")
	if err == nil && !installed {
		return errors.New("the guard is missing or too old: run `payonce sql | psql` for the guard alone, or `payonce migrate`")
	}
	return err
}

package guard

import (
	"context"
	"fmt"
)

// oldestVersion is the first guard with every function that this package calls. Later
// ones keep those functions, so a service may upgrade a guard that the proxy shares.
const oldestVersion = 7

// CheckInstalled returns an error that says what to do unless the database has a usable guard.
func CheckInstalled(ctx context.Context, db DB) error {
	var installed int
	err := db.QueryRow(ctx, "SELECT guard.version()").Scan(&installed)
	if state := SQLState(err); err != nil && state != "3F000" && state != "42883" { // no such schema or function
		return fmt.Errorf("read the guard's version: %w", err)
	}
	if installed < oldestVersion {
		return fmt.Errorf("the database needs guard version %d or newer: run `payonce sql | psql` for the guard alone, or `payonce migrate`", oldestVersion)
	}
	return nil
}

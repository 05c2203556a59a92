package migrations

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

func execAll(ctx context.Context, conn *pgx.Conn, statements ...string) error {
	for _, statement := range statements {
		if _, err := conn.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// insist calls the given function, and retries it after a lock timeout or a deadlock, up to lockTries calls in all. It
// pauses between tries, so that the requests that queued behind the migration can run.
func insist(ctx context.Context, do func() error) error {
	for tries := 1; ; tries++ {
		err := do()
		var refused *pgconn.PgError
		if !errors.As(err, &refused) || refused.Code != "55P03" && refused.Code != "40P01" {
			return err
		}
		if tries == lockTries {
			return fmt.Errorf("another transaction, such as a backup, keeps a table locked; try again later: %w", err)
		}
		if stopped := pause(ctx, lockPause); stopped != nil {
			return errors.Join(err, stopped)
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

package operator

import (
	"context"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// awaitWitness waits about three seconds for a payonce server's next heartbeat. A running server commits one every
// second, so a timeout means that none is running. It is then safe to return: with no server running, every database
// crash opens a recovery window, so the operator's change cannot be lost unnoticed.
const (
	witnessPolls    = 30
	witnessInterval = 100 * time.Millisecond
)

// storeDecision runs a query that stores an operator's decision, and returns its value after awaitWitness.
func storeDecision[T any](ctx context.Context, d *Desk, what, sql string, args ...any) (result T, err error) {
	if err = d.db.QueryRow(ctx, sql, args...).Scan(&result); err == nil {
		err = d.awaitWitness(ctx)
	}
	return result, wrapError(what, err)
}

// awaitWitness makes sure that a database crash cannot silently lose the operator's latest commits. It is called after
// changes that no provider knows of, such as recording a repayment. If such a change were lost silently, a case would
// ask the operator to pay the same money again.
//
// A payonce server notices only the loss of its own commits. So awaitWitness waits until a server has committed its
// next heartbeat. A crash that loses the operator's commits also loses that later heartbeat. The server notices this,
// and a recovery window opens.
func (d *Desk) awaitWitness(ctx context.Context) error {
	var since *time.Time
	for range witnessPolls {
		var isWitnessed bool
		err := d.pool.QueryRow(ctx, `SELECT w.since, w.is_witnessed FROM payments.check_witness(p_since => $1::timestamptz) AS w`, since).
			Scan(&since, &isWitnessed)
		if err != nil || isWitnessed {
			return err
		}
		if err := clock.Sleep(ctx, witnessInterval); err != nil {
			return err
		}
	}
	return nil
}

package operator

import (
	"context"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// awaitWitness gives up after three seconds, because a running server checks in with the database every second. Giving
// up is safe: if no server is checking in, any crash opens a recovery window anyway.
const (
	witnessPolls    = 30
	witnessInterval = 100 * time.Millisecond
)

// awaitWitness waits until a loss of the operator's latest commits would be noticed. It is called after changes that
// no provider knows of, such as recording a repayment. If a crash lost such a change unnoticed, a case would ask the
// operator to pay the same money again.
//
// A server notices only the loss of its own commits. So awaitWitness waits for a server's next heartbeat (a check-in).
// A crash that loses the operator's commits then also loses that heartbeat, and a recovery window opens.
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

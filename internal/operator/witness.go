package operator

import (
	"context"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// A running server checks in with the database every second, so awaitWitness gives up after three seconds. A server
// that is silent for that long could not prove that a crash lost nothing, so a crash would open a recovery window
// anyway.
const (
	witnessPolls    = 30
	witnessInterval = 100 * time.Millisecond
)

// awaitWitness waits until a server has checked in with the database after the operator's commits. A crash that loses
// those commits then loses the check-in too, which the server detects, so a recovery window opens. It is called after
// changes that no provider can report. If such a change were lost unnoticed, a case would ask the operator to pay the
// same money again.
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

package operator

import (
	"context"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// A running server checks in every second, so awaitWitness gives up after these polls. A server that is silent for that
// long could not prove a crash harmless either.
const (
	witnessPolls    = 30
	witnessInterval = 100 * time.Millisecond
)

// awaitWitness waits until a server has checked in after the operator's commits, so that a crash that loses them opens
// a recovery window. It is called after changes that no provider can report, because their loss would make a case ask
// for the same money again.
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

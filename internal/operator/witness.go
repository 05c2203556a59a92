package operator

import (
	"context"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// A running server checks in every second. One that stays silent for all these polls will not prove a crash harmless either.
const (
	witnessPolls    = 30
	witnessInterval = 100 * time.Millisecond
)

// awaitWitness returns once a crash can no longer lose the commits so far without opening a recovery window. It follows the
// changes whose loss would make a case ask for the same money again, because no provider can report them.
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

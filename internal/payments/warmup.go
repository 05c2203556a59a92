package payments

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
)

// WarmUp runs the SQL of a charge without calling a provider, so that the connection has compiled those functions
// before its first real charge. The caller must roll the transaction back.
func WarmUp(ctx context.Context, tx pgx.Tx) error {
	const merchant, path = "rehearsal", "POST /v1/charges"
	id, hash := rand.Text(), sha256.Sum256(nil)
	var started, finished resultRow
	err := tx.QueryRow(ctx, startCharge.SQL, startCharge.Args(startChargeParams{
		Merchant: merchant, Key: id, Path: path, Hash: hash[:], OrderID: id, ChargeID: id, Provider: "none", Number: id,
		Amount: 1, Currency: "CNY", Lease: time.Minute, TTL: time.Minute,
	})...).Scan(started.targets()...)
	if err != nil {
		return fmt.Errorf("begin a charge to be rolled back: %w", err)
	}
	if started.result().Outcome == Recovering {
		return nil
	}
	err = tx.QueryRow(ctx, finishAttempt.SQL, finishAttempt.Args(finishAttemptParams{
		Merchant: merchant, Key: id, Fence: started.guard.Result().Fence, OrderID: id, MovementID: id,
		Evidence: fmt.Sprintf(`{"result":"succeeded","mark":%q,"amount":1,"currency":"CNY"}`, id),
		Status:   string(Succeeded), ResponseStatus: http.StatusCreated,
	})...).Scan(finished.targets()...)
	if err != nil {
		return fmt.Errorf("finish a charge to be rolled back: %w", err)
	}
	return nil
}

package operator

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// Found is a search result.
type Found struct {
	// Kind is order, charge, refund, dispute or case.
	Kind    string `json:"kind"`
	ID      string `json:"id"`
	OrderID string `json:"order_id"`
	// Scope is the merchant. Scope, Key, Provider and TradeNo are nil if they do not apply.
	Scope    *string   `json:"merchant"`
	Key      *string   `json:"idempotency_key"`
	Provider *string   `json:"provider"`
	TradeNo  *string   `json:"trade_no"`
	Status   string    `json:"status"`
	Amount   *int64    `json:"amount"`
	Currency *string   `json:"currency"`
	At       time.Time `json:"created_at"`
}

// maxKeyTerms limits how many search terms are tried as a key prefix.
const maxKeyTerms = 5

// Find searches for the order, charge, refund and provider transaction IDs in a text of at most MaxSearch characters, which
// may be a whole pasted line. It also returns the idempotency keys that start with one of them.
func (d *Desk) Find(ctx context.Context, text string, limit int) ([]Found, []Key, error) {
	numbers := searchTerms(text)
	var keys []Key
	for i, number := range numbers[:min(len(numbers), maxKeyTerms)] {
		if i > 0 && len(number) < longNumber {
			continue
		}
		begun, err := d.Keys(ctx, Filter{Prefix: number, Limit: limit})
		if err != nil {
			return nil, nil, err
		}
		for _, key := range begun {
			same := func(k Key) bool { return k.Scope == key.Scope && k.Key == key.Key }
			if len(keys) < limit && !slices.ContainsFunc(keys, same) {
				keys = append(keys, key)
			}
		}
	}
	if !d.payments || len(numbers) == 0 {
		return nil, keys, nil
	}
	rows, err := d.pool.Query(ctx, `
		SELECT kind, id, order_id, scope, key, provider, trade_no, status, amount, currency, at
		  FROM payments.operator_find(p_numbers => $1::text[], p_limit => $2::int)`, numbers, limit)
	if err != nil {
		return nil, nil, wrapError("search", err)
	}
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Found])
	return found, keys, wrapError("search", err)
}

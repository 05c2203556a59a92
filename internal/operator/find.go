package operator

import (
	"context"
	"slices"
	"strings"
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
	// Partial means that only the start of an ID matched.
	Partial bool `json:"partial,omitempty"`
}

func (f Found) isSame(other Found) bool {
	return f.Kind == other.Kind && f.ID == other.ID && f.Scope != nil && other.Scope != nil && *f.Scope == *other.Scope
}

// maxKeyTerms limits how many search terms are tried as a key prefix.
const maxKeyTerms = 5

// minPrefix is the shortest text that is searched as the start of an ID.
const minPrefix = 4

// Find searches for a text of at most MaxSearch characters, which may be a whole pasted line. It looks up the order,
// charge, refund and provider transaction IDs in the text. It also finds orders by a metadata value, which must equal
// either the whole text or an email address in it. If nothing matches, it treats the first search term as the start of
// an ID.
//
// The second result lists the idempotency keys that start with one of the IDs in the text.
func (d *Desk) Find(ctx context.Context, text string, limit int) ([]Found, []Key, error) {
	numbers := searchTerms(text)
	found, keys, err := d.findIDs(ctx, numbers, limit)
	if err != nil || !d.payments {
		return found, keys, err
	}
	for _, value := range slices.Compact(append([]string{strings.TrimSpace(text), cleanPasted(text)}, findAddresses(text)...)) {
		orders, err := d.search(ctx, "metadata", value, limit)
		if err != nil {
			return nil, nil, err
		}
		found = append(found, slices.DeleteFunc(orders, func(order Found) bool { return slices.ContainsFunc(found, order.isSame) })...)
	}
	if len(found) > 0 || len(numbers) == 0 || len(numbers[0]) < minPrefix {
		return found[:min(len(found), limit)], keys, nil
	}
	found, err = d.search(ctx, "prefix", numbers[0], limit)
	for i := range found {
		found[i].Partial = true
	}
	return found, keys, err
}

// search finds orders by a metadata value or by the start of an ID, and returns the newest first. The argument "by" is
// "metadata" or "prefix".
func (d *Desk) search(ctx context.Context, by, text string, limit int) ([]Found, error) {
	var found []Found
	err := d.queryJSON(ctx, &found, `SELECT payments.operator_search(p_text => $1::text, p_by => $2::text, p_limit => $3::int)`,
		strings.ToValidUTF8(text, "\uFFFD"), by, limit)
	slices.SortStableFunc(found, func(a, b Found) int { return b.At.Compare(a.At) })
	return found, wrapError("search", err)
}

func (d *Desk) findIDs(ctx context.Context, numbers []string, limit int) ([]Found, []Key, error) {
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
		SELECT kind, id, order_id, scope, key, provider, trade_no, status, amount, currency, at, false
		  FROM payments.operator_find(p_numbers => $1::text[], p_limit => $2::int)`, numbers, limit)
	if err != nil {
		return nil, nil, wrapError("search", err)
	}
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Found])
	return found, keys, wrapError("search", err)
}

package operator

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// KeysPerPage is the usual length of a page. Keys that were claimed in the same microsecond stay on one page.
	KeysPerPage = 50
	// MaxListed is the most keys that the guard lists at once.
	MaxListed = 100_000
	// MaxSearched is the most keys of one kind that a page examines.
	MaxSearched = 100_000
)

// KeyPage is one page of a list of keys.
type KeyPage struct {
	Keys []Key
	// Count includes the later pages. If HasMore is set, there may be more than that.
	Count   int
	HasMore bool
	// Next is the Filter.Until of the next page, or zero.
	Next time.Time
	// IsCut means that the page ends at Next because the search reached its limit, and not because it is full.
	IsCut bool
}

// PageKeys returns the newest keys that match. It examines at most maxSearched keys of each kind, and counts a tenth of
// that, so its cost does not grow with the table. It ignores the filter's Limit.
func (d *Desk) PageKeys(ctx context.Context, f Filter, maxSearched int) (KeyPage, error) {
	f.Limit = 2 * KeysPerPage // omitDecided may remove some
	keys, used, err := d.searchKeys(ctx, f, maxSearched)
	page := KeyPage{Keys: keys, Count: len(keys)}
	if used.From.After(f.From) {
		page.Next, page.IsCut, page.HasMore = used.From, true, true
	}
	if err != nil || len(keys) <= KeysPerPage {
		return page, err
	}
	counted := used
	counted.Limit = maxSearched/10 + 1
	from, args := d.callSearch(counted)
	if err := d.pool.QueryRow(ctx, "SELECT count(*)"+from, args...).Scan(&page.Count); err != nil {
		return page, wrapError("count the keys", err)
	}
	if page.Count == counted.Limit {
		page.Count, page.HasMore = page.Count-1, true
	}
	boundary := keys[KeysPerPage].CreatedAt
	page.Keys = keys[:slices.IndexFunc(keys, func(k Key) bool { return k.CreatedAt.Equal(boundary) })]
	page.Next, page.IsCut = boundary.Add(time.Microsecond), false
	if len(page.Keys) == 0 {
		used.From, used.Limit, page.Next = boundary, MaxListed, boundary
		page.Keys, err = d.querySearch(ctx, used)
	}
	return page, err
}

// A keySet is a set of rows that one index holds, and the time that the search orders them by.
type keySet struct{ rows, claimedAt string }

var (
	allKeys      = keySet{"guard.idempotency_keys WHERE true", "created_at"}
	openKeys     = keySet{"guard.idempotency_keys WHERE response_status IS NULL", "created_at"}
	droppedKeys  = keySet{"guard.dropped_doubts WHERE true", "first_attempt_at"}
	releasedKeys = keySet{"guard.operator_log WHERE action IN ('release', 'forget')", "coalesce(first_attempt_at, at)"}

	// orderedSets are the sets that guard.operator_search reads from the newest on, for each state.
	orderedSets = map[string][]keySet{
		"": {allKeys, droppedKeys, releasedKeys}, "completed": {allKeys}, "held": {openKeys}, "in_doubt": {openKeys},
		Unsettled: {openKeys}, Dropped: {droppedKeys}, Released: {releasedKeys},
	}
	// wholeSets are the keys that it reads whole, because their index has another order.
	wholeSets = map[string]string{
		Unsettled: "note IS NOT NULL",
		"expired": "response_status IS NOT NULL AND expires_at <= pg_catalog.now()",
	}
)

// useIndexes runs queries that must use an index, whatever the planner's statistics.
func (d *Desk) useIndexes(ctx context.Context, query func(pgx.Tx) error) error {
	return pgx.BeginFunc(ctx, d.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off;
			SET LOCAL jit = off; SET LOCAL plan_cache_mode = force_custom_plan`); err != nil {
			return err
		}
		return query(tx)
	})
}

// findHorizon returns the time from which on a search examines at most maxSearched keys of each set.
func (d *Desk) findHorizon(ctx context.Context, f Filter, maxSearched int) (horizon time.Time, err error) {
	fillsAtOnce := f.Text+f.Route+f.Status+f.Scope+f.Prefix == "" &&
		slices.Contains([]string{"", "in_doubt", Dropped, Released}, f.State)
	if maxSearched == 0 || fillsAtOnce {
		return f.From, nil
	}
	horizon = f.From
	err = d.useIndexes(ctx, func(tx pgx.Tx) error {
		sets := orderedSets[f.State]
		if condition, ok := wholeSets[f.State]; ok {
			beyond, err := tx.Exec(ctx,
				`SELECT 1 FROM guard.idempotency_keys WHERE `+condition+` OFFSET $1::int LIMIT 1`, maxSearched)
			if err != nil {
				return err
			}
			if beyond.RowsAffected() > 0 {
				sets = []keySet{allKeys}
			}
		}
		for _, set := range sets {
			err := tx.QueryRow(ctx, `SELECT `+set.claimedAt+` FROM `+set.rows+` AND `+set.claimedAt+` > $1::timestamptz
				AND `+set.claimedAt+` < coalesce($2::timestamptz, 'infinity') ORDER BY 1 DESC OFFSET $3::int LIMIT 1`,
				horizon, orNull(f.Until), maxSearched).Scan(&horizon)
			if err != nil && !errors.Is(err, pgx.ErrNoRows) {
				return err
			}
		}
		return nil
	})
	return horizon, wrapError("limit the search", err)
}

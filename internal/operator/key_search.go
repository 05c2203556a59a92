package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// ErrGuardOld reports an operation that the installed guard does not have yet.
var ErrGuardOld = errors.New("the guard is missing from schema guard, or too old for this: " +
	"run your package's installer or `payonce sql | psql`, or `payonce migrate` for the payment API")

// Filter.State accepts these besides the states of a key. guard.operator_find defines them.
const (
	Unsettled = "unsettled"
	Dropped   = "dropped"
)

// quietPeriod is how long a call may still arrive at a provider, or be missing from its look-up.
const quietPeriod = time.Hour

// Trace connects a key with its order and its calls to providers. Guards before version 16 provide none.
type Trace struct {
	// Attempt is the fencing token with a letter before it, which keeps spreadsheets from rounding it.
	Attempt       string          `json:"attempt,omitempty"`
	DownstreamKey string          `json:"downstream_key,omitempty"`
	Note          json.RawMessage `json:"note,omitempty"`
	Verdict       string          `json:"verdict,omitempty"`
	Deadline      *time.Time      `json:"-"`
	// Reference is set by AddReferences.
	Reference string `json:"reference,omitempty" db:"-"`
}

// listColumns returns the columns of a Key. The payment API sends no downstream keys, so its keys show none: not
// finding one at the provider would suggest that nothing was charged.
func (d *Desk) listColumns() string {
	downstream := "downstream_key"
	if d.payments {
		downstream = `CASE WHEN k.scope IN (SELECT a.merchant FROM payments.list_api_keys(NULL) AS a) THEN ''
		                   ELSE downstream_key END`
	}
	return keyColumns + `, 'a' || k.fence, ` + downstream + `, note, coalesce(verdict, ''), deadline`
}

// ParseAttempt returns the fencing token in a Trace's Attempt.
func ParseAttempt(text string) (int64, error) {
	fence, err := strconv.ParseInt(strings.TrimPrefix(strings.ToLower(text), "a"), 10, 64)
	if err != nil || fence <= 0 {
		return 0, fmt.Errorf("%.40q is not an attempt, such as a1798620118000000 from `payonce keys find`", text)
	}
	return fence, nil
}

// QuietAt is the time from which a provider's "no such payment" can be believed.
func (k Key) QuietAt() time.Time {
	if k.Deadline != nil && k.Deadline.After(k.LeaseUntil) {
		return k.Deadline.Add(quietPeriod)
	}
	return k.LeaseUntil.Add(quietPeriod)
}

// IsRecent reports whether the key was read before QuietAt.
func (k Key) IsRecent() bool { return k.CreatedAt.Add(k.Age).Before(k.QuietAt()) }

// selectKeys returns a query for the keys that an SQL function returns, with their traces.
func (d *Desk) selectKeys(call string) string {
	if !d.traces {
		return `SELECT ` + keyColumns + `, '', '', NULL::jsonb, '', NULL::timestamptz FROM ` + call + ` AS k`
	}
	return `SELECT ` + d.listColumns() + ` FROM ` + call + ` AS k, guard.operator_describe(k.scope, k.key)`
}

// needsSearch reports whether a filter is beyond guard.operator_list, which is faster and exists in every guard.
func (f Filter) needsSearch() bool {
	return f.Text+f.Route+f.Status != "" || !f.From.IsZero() || !f.Until.IsZero() ||
		!slices.Contains([]string{"", "held", "in_doubt", "completed", "expired"}, f.State)
}

const fromSearch = `
  FROM guard.operator_find(p_text => $1::text, p_state => $2::text, p_scope => nullif($3::text, ''),
       p_prefix => nullif($4::text, ''), p_route => nullif($5::text, ''), p_status => nullif($6::text, ''),
       p_from => $7::timestamptz,
       p_until => least($8::timestamptz, pg_catalog.clock_timestamp() - nullif($9::interval, '0')),
       p_limit => $10::int) AS k`

func (d *Desk) searchKeys(ctx context.Context, f Filter) ([]Key, error) {
	if !d.traces {
		return nil, ErrGuardOld
	}
	// A search for a downstream key hashes every row that it reads, so try the few unsettled keys first.
	if f.State == "" && uuid.Validate(f.Text) == nil {
		narrow := f
		narrow.State = Unsettled
		if keys, err := d.searchKeys(ctx, narrow); err != nil || len(keys) == 1 && keys[0].DownstreamKey == f.Text {
			return keys, err
		}
	}
	bound := func(t time.Time) *time.Time {
		if t.IsZero() {
			return nil
		}
		return &t
	}
	rows, _ := d.pool.Query(ctx, "SELECT "+d.listColumns()+fromSearch+d.omitDecided(f),
		f.Text, f.State, f.Scope, f.Prefix, f.Route, f.Status, bound(f.From), bound(f.Until), f.OlderThan, f.Limit)
	keys, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Key])
	if cleaned := cleanPasted(f.Text); err == nil && len(keys) == 0 && cleaned != f.Text && cleaned != "" {
		f.Text = cleaned
		return d.searchKeys(ctx, f)
	}
	return keys, wrapError("find the keys", err)
}

// omitDecided returns a WHERE clause that keeps charges and refunds with a known outcome out of a list of doubts.
func (d *Desk) omitDecided(f Filter) string {
	if d.payments && (f.State == "in_doubt" || f.State == Unsettled) {
		return " WHERE (k.scope, k.key) NOT IN (SELECT d.scope, d.key FROM payments.operator_decided() AS d)"
	}
	return ""
}

// AddReferences sets each key's Reference to what claim.reference(step) gave its handler. An empty step does nothing.
func (d *Desk) AddReferences(ctx context.Context, keys []Key, step string) error {
	if step == "" {
		return nil
	}
	if !d.traces {
		return ErrGuardOld
	}
	downstream := make([]string, len(keys))
	for i, key := range keys {
		downstream[i] = key.DownstreamKey
	}
	rows, _ := d.pool.Query(ctx, `
		SELECT CASE d.key WHEN '' THEN '' ELSE guard.reference(d.key, $2::text) END
		  FROM pg_catalog.unnest($1::text[]) WITH ORDINALITY AS d (key, place) ORDER BY d.place`, downstream, step)
	references, err := pgx.CollectRows(rows, pgx.RowTo[string])
	for i, reference := range references {
		keys[i].Reference = reference
	}
	return wrapError("derive the references", err)
}

// SetPeriod sets From and Until. Each text is empty, a day or a time. A day in "to" is included.
func (f *Filter) SetPeriod(from, to string, zone *time.Location) (err error) {
	if f.From, _, err = parseDayOrTime(from, zone); err != nil {
		return err
	}
	if _, f.Until, err = parseDayOrTime(to, zone); err == nil && to != "" && !f.From.Before(f.Until) {
		return fmt.Errorf("the period from %s to %s is empty", from, to)
	}
	return err
}

func parseDayOrTime(text string, zone *time.Location) (start, end time.Time, err error) {
	if text == "" {
		return start, end, nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if moment, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), zone); err == nil {
			return moment, moment, nil
		}
	}
	if start, end, err = Day(text, zone); err != nil {
		err = fmt.Errorf("%w, or as 2026-12-20T14:30", err)
	}
	return start, end, err
}

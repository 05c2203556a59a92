package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// Filter.State accepts these besides the states of a key. guard.operator_search defines them.
const (
	Unsettled = "unsettled"
	Dropped   = "dropped"
	Released  = "released"
)

// UsualSteps are the steps whose references are searched unless a step is given.
var UsualSteps = []string{"charge", "refund"}

var referencePattern = regexp.MustCompile(`^(?i)[0-9A-HJKMNP-TV-Z]{20}$`)

// IsReference reports whether a text has the form of a claim.reference.
func IsReference(text string) bool { return referencePattern.MatchString(cleanPasted(text)) }

// quietPeriod is how long a call may still arrive at a provider, or be missing from its look-up.
const quietPeriod = time.Hour

// Trace connects a key with its order and its calls to providers.
type Trace struct {
	// Attempt is the fencing token with a letter before it, which keeps spreadsheets from rounding it.
	Attempt       string          `json:"attempt,omitempty" db:"-"`
	DownstreamKey string          `json:"downstream_key,omitempty"`
	Note          json.RawMessage `json:"note,omitempty"`
	Verdict       string          `json:"verdict,omitempty"`
	Deadline      *time.Time      `json:"-"`
	// Reference is what claim.reference(Step) returned. AddReferences sets both.
	Reference string `json:"reference,omitempty" db:"-"`
	Step      string `json:"-" db:"-"`
	// These are set for a key that was released or forgotten.
	ReleasedBy    string `json:"released_by,omitempty"`
	ReleaseReason string `json:"release_reason,omitempty"`
}

// listColumns returns the columns of a Key. The payment API sends no downstream keys, so its keys show none: not
// finding one at the provider would suggest that nothing was charged.
func (d *Desk) listColumns() string {
	downstream := "downstream_key"
	if d.payments {
		downstream = `CASE WHEN k.scope IN (SELECT a.merchant FROM payments.list_api_keys(NULL) AS a) THEN ''
		                   ELSE downstream_key END`
	}
	return keyColumns + `, coalesce(` + downstream + `, ''), note, coalesce(verdict, ''), deadline`
}

// queryKeys runs a query for the columns of a Key.
func (d *Desk) queryKeys(ctx context.Context, query string, args ...any) ([]Key, error) {
	rows, _ := d.pool.Query(ctx, query, args...)
	keys, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Key])
	for i, key := range keys {
		keys[i].Attempt = formatAttempt(key)
	}
	return keys, err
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
	return `SELECT ` + d.listColumns() + `, '', '' FROM ` + call + ` AS k, guard.operator_describe(k.scope, k.key)`
}

// needsSearch reports whether a filter is beyond guard.operator_list, which is faster.
func (f Filter) needsSearch() bool {
	return f.Text+f.Route+f.Status != "" || !f.From.IsZero() || !f.Until.IsZero() ||
		!slices.Contains([]string{"", "held", "in_doubt", "completed", "expired"}, f.State)
}

const searchCall = `guard.operator_search(p_text => $1::text, p_state => $2::text, p_scope => nullif($3::text, ''),
	p_prefix => nullif($4::text, ''), p_route => nullif($5::text, ''), p_status => nullif($6::text, ''),
	p_from => $7::timestamptz,
	p_until => least($8::timestamptz, pg_catalog.clock_timestamp() - nullif($9::interval, '0')),
	p_limit => $10::int, p_steps => $11::text[])`

// callSearch returns the FROM and WHERE clauses of a search, and their arguments.
func (d *Desk) callSearch(f Filter) (string, []any) {
	return ` FROM ` + searchCall + ` AS k` + d.omitDecided(f), []any{
		f.Text, f.State, f.Scope, f.Prefix, f.Route, f.Status, orNull(f.From), orNull(f.Until), f.OlderThan, f.Limit,
		f.listSteps(),
	}
}

func (f Filter) listSteps() []string {
	if f.Step == "" {
		return UsualSteps
	}
	return []string{f.Step}
}

// querySearch runs one search. A key that was found by its reference gets that reference.
func (d *Desk) querySearch(ctx context.Context, f Filter) ([]Key, error) {
	from, args := d.callSearch(f)
	keys, err := d.queryKeys(ctx, "SELECT "+d.listColumns()+", coalesce(actor, ''), coalesce(reason, '')"+from, args...)
	if err != nil {
		return nil, wrapError("find the keys", err)
	}
	if f.Step != "" || !IsReference(f.Text) {
		return keys, d.AddReferences(ctx, keys, f.Step)
	}
	for _, step := range UsualSteps {
		derived := slices.Clone(keys)
		if err := d.AddReferences(ctx, derived, step); err != nil {
			return nil, err
		}
		for i, key := range derived {
			if strings.EqualFold(key.Reference, f.Text) {
				keys[i] = key
			}
		}
	}
	return keys, nil
}

// searchKeys also returns the filter that found the keys. Its From is later if the search reached maxSearched, for
// which zero means no limit.
func (d *Desk) searchKeys(ctx context.Context, f Filter, maxSearched int) (keys []Key, used Filter, err error) {
	cleaned := cleanPasted(f.Text)
	// Each of these names one request. The search hashes every row that it reads, so try the keys in doubt first.
	if f.State == "" && (isUUID(cleaned) || IsReference(cleaned)) {
		narrow := f
		narrow.Text, narrow.State, narrow.Limit = cleaned, "in_doubt", min(f.Limit, 1)
		keys, _, err = d.searchKeys(ctx, narrow, maxSearched)
		isNamed := func(k Key) bool {
			return strings.EqualFold(k.DownstreamKey, cleaned) || strings.EqualFold(k.Reference, cleaned)
		}
		if err != nil || slices.ContainsFunc(keys, isNamed) {
			return keys, narrow, err
		}
	}
	if f.From, err = d.findHorizon(ctx, f, maxSearched); err != nil {
		return nil, f, err
	}
	if keys, err = d.querySearch(ctx, f); err != nil || len(keys) > 0 {
		return keys, f, err
	}
	texts, err := d.listRespellings(ctx, f.Text)
	for i := 0; i < len(texts) && err == nil && len(keys) == 0; i++ {
		f.Text = texts[i]
		keys, err = d.querySearch(ctx, f)
	}
	return keys, f, err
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
	if step == "" || len(keys) == 0 {
		return nil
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
		keys[i].Reference, keys[i].Step = reference, step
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

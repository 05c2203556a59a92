package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	claimDisputeCheckSQL = `SELECT since, began_at
  FROM payments.claim_dispute_check(p_account => $1::text, p_provider => $2::text, p_unless_within => $3::interval)`
	recordDisputeCheckSQL = `
SELECT payments.record_dispute_check(p_account => $1::text, p_provider => $2::text, p_until => $3::timestamptz,
                                     p_is_complete => $4::boolean)`
	listOpenDisputesSQL = `
SELECT number, dispute_id FROM payments.list_open_disputes(p_account => $1::text, p_provider => $2::text)`
)

// CheckDisputes asks the providers about disputes, and about refunds where they list them. It applies what their
// webhooks should have reported. It skips an account whose last check, by any server, began within the given time. An
// account that fails does not stop the others. It returns how many of the reports were new.
func (s *Service) CheckDisputes(ctx context.Context, unlessWithin time.Duration) (recorded int, err error) {
	var failures []error
	for _, account := range slices.Sorted(maps.Keys(s.accounts.Load().byName)) {
		for _, provider := range s.ProvidersOf(account) {
			reader, hasDisputes := s.Adapter(account, provider).(psp.DisputeReader)
			if !hasDisputes {
				continue
			}
			if err := (disputeCheck{s, reader, account, provider, &recorded}).run(ctx, unlessWithin); err != nil {
				failures = append(failures, fmt.Errorf("%s, account %q: %w", provider, account, err))
			}
		}
	}
	return recorded, errors.Join(failures...)
}

// disputeCheck is the check of one provider account.
type disputeCheck struct {
	service           *Service
	reader            psp.DisputeReader
	account, provider string
	recorded          *int
}

func (c disputeCheck) run(ctx context.Context, unlessWithin time.Duration) error {
	var since, began time.Time
	err := c.service.pool.QueryRow(ctx, claimDisputeCheckSQL, c.account, c.provider, unlessWithin).Scan(&since, &began)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	} else if err != nil {
		return fmt.Errorf("claim the check: %w", err)
	}
	// The list lacks old events, and an API key may not be allowed to read it, so the open disputes are queried too.
	listErr, queryErr := c.applyListed(ctx, since), c.queryOpen(ctx)
	if listErr == nil {
		_, listErr = c.service.pool.Exec(ctx, recordDisputeCheckSQL, c.account, c.provider, began, queryErr == nil)
	}
	return errors.Join(listErr, queryErr)
}

func (c disputeCheck) applyListed(ctx context.Context, since time.Time) error {
	lister, ok := c.reader.(psp.ReturnLister)
	if !ok {
		return nil
	}
	var failed error
	err := lister.ListReturnEvents(ctx, since, func(n psp.Notification) error {
		failed = cmp.Or(failed, c.apply(ctx, n))
		return ctx.Err()
	})
	return cmp.Or(err, failed)
}

func (c disputeCheck) queryOpen(ctx context.Context) error {
	rows, err := c.service.pool.Query(ctx, listOpenDisputesSQL, c.account, c.provider)
	if err != nil {
		return fmt.Errorf("list the open disputes: %w", err)
	}
	open, failed := pgx.CollectRows(rows, pgx.RowToStructByPos[struct{ Number, ID string }])
	for _, dispute := range open {
		if !c.service.AwaitTurn(ctx, c.account, c.provider) {
			return ctx.Err()
		}
		bounded, cancel := context.WithTimeout(ctx, c.service.config.Deadline)
		n, err := c.reader.QueryDispute(bounded, dispute.Number, dispute.ID)
		cancel()
		if err == nil {
			err = c.apply(ctx, n)
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

func (c disputeCheck) apply(ctx context.Context, n psp.Notification) error {
	effect, err := c.service.ApplyNotification(ctx, c.account, c.provider, n)
	if err == nil && !effect.Acknowledged() {
		return fmt.Errorf("event %s has to wait for an unresolved attempt", n.Key)
	}
	if n.Event != psp.EventOther && (effect == Applied || effect == Recorded) {
		*c.recorded++
	}
	return err
}

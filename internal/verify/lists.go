package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/statements"
)

const (
	// listInterval is the pause between two reads of a provider's event list. It is long, because one read may need a
	// provider call for each entry of the list.
	listInterval = 5 * time.Second
	// statementDays is how many days, from the newest backwards, are searched for a statement.
	statementDays = 7
)

var errListed = errors.New("the list has the payment")

// checkDebitList checks that the provider's list of direct debits shows the test charge immediately, as recovery from
// lost commits assumes. It returns nil if the check passes or does not apply. The caller saves a failure, and
// listEvents reports it later.
func (r *run) checkDebitList(ctx context.Context) *Step {
	lister, ok := r.provider.(psp.DebitLister)
	if !ok || !r.provider.DebitsDirectly(r.plan.Paid) {
		return nil
	}
	ctx, last := psp.WatchResponses(ctx)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	switch debits, err := lister.ListDebits(ctx, r.startedAt.Add(-psp.MaxSkew)); {
	case err != nil:
		return new(failed("the list of payments could not be read", Problem{Detail: err.Error(), RequestID: last().RequestID}))
	case !slices.ContainsFunc(debits, func(debit psp.Trade) bool { return debit.Number == r.charge.Number }):
		return new(failed("the list of payments lacked this one right after the charge, so a recovery could miss a debit",
			Problem{RequestID: last().RequestID, Do: reportIt}))
	}
	return nil
}

// listEvents checks that the test order appears in the list that payonce reads to recover from lost commits. That is
// the provider's event list, or its refund list if there is no event list. listEvents stores nothing.
//
// It waits up to ListLag for an event to appear in the event list, because recovery assumes that events are listed
// within that time. It waits up to stepTimeout for the refund to appear in the refund list.
func (r *run) listEvents(ctx context.Context) Step {
	if r.debitListFailure != nil {
		return *r.debitListFailure
	}
	ctx, last := psp.WatchResponses(ctx)
	ctx, cancel := context.WithTimeout(ctx, 3*stepTimeout)
	defer cancel()
	trade, lag := r.charge.trade(), stepTimeout
	var find func() (bool, error)
	switch lister := r.provider.(type) {
	case psp.EventLister:
		lag = lister.ListLag()
		find = func() (bool, error) {
			err := lister.ListEvents(ctx, r.startedAt.Add(-psp.MaxSkew), func(n psp.Notification) error {
				if n.Number == trade.Number {
					return errListed
				}
				return nil
			})
			if errors.Is(err, errListed) {
				return true, nil
			}
			return false, err
		}
	case psp.RefundLister:
		find = func() (bool, error) {
			refunds, err := lister.ListRefunds(ctx, trade)
			return len(refunds) > 0, err
		}
	default:
		return notApplicable("the provider has no such list")
	}
	switch found, err := poll(ctx, listInterval, lag, find); {
	case !found && r.plan.DoubtfulList != "":
		return notChecked(r.plan.DoubtfulList)
	case err != nil:
		return failed("the list could not be read", Problem{Detail: err.Error(), RequestID: last().RequestID})
	case !found:
		return failed(fmt.Sprintf("the list lacks this order after %s, so a recovery would miss recent payments", lag),
			Problem{RequestID: last().RequestID, Do: reportIt})
	}
	return passed("the list that a recovery reads has this order")
}

// downloadStatements reads the newest statement of each kind, and imports nothing.
func (r *run) downloadStatements(ctx context.Context) Step {
	source, ok := r.provider.(psp.Statements)
	switch {
	case !ok:
		return notApplicable("the provider has no download; import its files with `payonce statement import`")
	case r.plan.NoStatement != "":
		return notChecked(r.plan.NoStatement)
	}
	ctx, last := psp.WatchResponses(ctx)
	ctx, cancel := context.WithTimeout(ctx, 3*stepTimeout)
	defer cancel()
	descriptor := providers.Describe(r.Provider)
	newest := time.Now().In(descriptor.Zone).AddDate(0, 0, -r.plan.StatementAge)
	step := passed("the newest statements were downloaded and read")
	for _, report := range source.StatementReports() {
		err := psp.ErrStatementEmpty
		for age := 0; age < statementDays && isMissing(err); age++ {
			err = readStatement(ctx, source, statements.Reader{Formats: descriptor.StatementFormats}, report, newest.AddDate(0, 0, -age))
		}
		switch {
		case errors.Is(err, psp.ErrStatementBusy):
			return notChecked(err.Error() + "; try `payonce statement` in a minute")
		case isMissing(err):
			step = notChecked("the account has no statement of the last week; try `payonce statement` tomorrow")
		case err != nil:
			return failed("the statement "+report+" could not be read", Problem{Detail: err.Error(), RequestID: last().RequestID})
		}
	}
	return step
}

func isMissing(err error) bool {
	return errors.Is(err, psp.ErrStatementLater) && !errors.Is(err, psp.ErrStatementBusy) || errors.Is(err, psp.ErrStatementEmpty)
}

func readStatement(ctx context.Context, source psp.Statements, reader statements.Reader, report string, day time.Time) error {
	var download statements.Download
	if err := source.Statement(ctx, report, day, &download); err != nil {
		return err
	}
	content, err := download.Content()
	if err == nil {
		_, err = reader.Read(content, content.Size(), func(statements.Entry) error { return nil })
	}
	return err
}

package payments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/money"
)

const importOrderSQL = `SELECT payments.import_order(p_merchant => $1::text, p_order_id => $2::text,
       p_rows => $3::jsonb, p_checkout => nullif($4::interval, '0'), p_dry_run => $5::boolean)`

// importMovementTime is what each charge, refund and dispute adds to the timeout of the one call that stores an order.
const importMovementTime = 250 * time.Millisecond

var errSeveralOrders = errors.New("the charges of one import must belong to one order")

// importErrors explains the outcomes of payments.import_one_charge.
var importErrors = map[string]ImportError{
	"marked":       "this charge was made by payonce, in this installation or another",
	"not_paid":     "the provider has no payment under this number: correct the number, or give the status unpaid",
	"order_taken":  "the order ID belongs to another merchant",
	"number_taken": "this number belongs to another order",
	"other_merchant": "this charge belongs to another merchant: if it was imported for the wrong one, " +
		"undo that with payonce orders undo-import",
	"stored_otherwise": "this payment is stored with another amount or currency, so a person must look at its order",
	"order_mismatch": "the order exists with another amount or currency, which cannot change because the shop gave it " +
		"or payonce has acted on the order: check the order ID, or refund this payment at the provider",
	"not_booked": "the provider reports a payment that conflicts with what is stored under this number, " +
		"so a person must look at the order",
}

// ImportOptions change how ImportOrder works.
type ImportOptions struct {
	// DryRun asks the providers and returns the result of an import, but changes nothing.
	DryRun bool
	// Retries is how often a provider call that gave no status is repeated, after a pause that doubles from one second.
	Retries int
}

// ImportResult is what ImportOrder did.
type ImportResult struct {
	// Errors has one element for each charge, which is nil if the charge is stored. Otherwise it is a *psp.FieldError,
	// an ImportError or a NoReportError.
	Errors []error
	// Order is the order after the import. It is zero if no charge was stored.
	Order ImportedOrder
}

// ImportedOrder sums up an order after an import. Each list of sums has one element for each currency.
type ImportedOrder struct {
	// Status is the order's status in the API.
	Status string `json:"status"`
	// Paid is what all payments of the order received, and Returned is what refunds and chargebacks took back.
	Paid     []money.Money `json:"paid"`
	Returned []money.Money `json:"returned"`
	// Owed is what the shop owes the buyer.
	Owed []money.Money `json:"owed"`
	// OpenCharges counts the charges that the buyer can still pay, and Unpaid is their sum.
	OpenCharges int           `json:"open_charges"`
	Unpaid      []money.Money `json:"unpaid"`
	// Cases has the kind of each open case, in alphabetical order.
	Cases []string `json:"cases"`
	// NeedsReview means that another imported payment should pay the order, because it has more money left. The import
	// could not change that, because payonce has acted on the order.
	NeedsReview bool `json:"needs_review"`
}

// ImportOrder asks the providers about charges that another system made for one order, and stores them in one
// transaction. Their sequence does not matter, and repeating the call is harmless. An error means that the database
// failed or ctx ended.
func (s *Service) ImportOrder(
	ctx context.Context, charges []ImportRequest, options ImportOptions,
) (ImportResult, error) {
	result := ImportResult{Errors: make([]error, len(charges))}
	installation, err := s.InstallationID(ctx)
	if err != nil {
		return result, err
	}
	var rows []importRow
	var positions []int
	var movements int
	for i, charge := range charges {
		if charge.Merchant != charges[0].Merchant || charge.OrderID != charges[0].OrderID {
			return result, errSeveralOrders
		}
		row, err := s.queryImport(ctx, charge, installation, options.Retries)
		if result.Errors[i] = err; err == nil {
			rows, positions = append(rows, row), append(positions, i)
			movements += 1 + len(row.Refunds) + len(row.Disputes)
		}
	}
	if len(rows) == 0 || ctx.Err() != nil {
		return result, ctx.Err()
	}

	encoded, err := json.Marshal(rows)
	if err != nil {
		return result, fmt.Errorf("encode the providers' reports: %w", err)
	}
	var stored struct {
		Outcomes []string      `json:"outcomes"`
		Order    ImportedOrder `json:"order"`
	}
	bounded := postgres.NewBounded(s.pool, settleTime).Extend(time.Duration(movements) * importMovementTime)
	err = postgres.SanitizingDB{DB: bounded}.QueryRow(ctx, importOrderSQL,
		charges[0].Merchant, charges[0].OrderID, string(encoded), s.config.Checkout, options.DryRun).Scan(&stored)
	if err != nil {
		return result, fmt.Errorf("store the charges: %w", err)
	}
	result.Order = stored.Order
	for i, outcome := range stored.Outcomes {
		if cause := cmp.Or(importErrors[outcome], ImportError(outcome)); outcome == "number_taken" {
			result.Errors[positions[i]] = s.adviseUndo(ctx, charges[0].Merchant, rows[i].Report, cause)
		} else if outcome != "imported" {
			result.Errors[positions[i]] = cause
		}
	}
	if options.DryRun || !slices.Contains(stored.Outcomes, "imported") {
		return result, nil
	}
	s.config.OnEvent()
	if s.config.OnImport != nil {
		s.config.OnImport()
	}
	return result, nil
}

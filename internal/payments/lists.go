package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

// Dispute is the Kind of a chargeback. Its status is Succeeded if the buyer wins and the merchant loses the money.
const Dispute Kind = "dispute"

// MovementFilter selects a page of a merchant's charges, refunds or disputes.
type MovementFilter struct {
	Merchant string `sql:"p_merchant,text"`
	Kind     Kind   `sql:"p_kind,text"`
	OrderID  string `sql:"p_order_id,text,null"`
	// Number is our reference. TradeNo matches any of the provider's IDs for the movement.
	Number  string `sql:"p_number,text,null"`
	TradeNo string `sql:"p_trade_no,text,null"`
	// Before and BeforeID are the CreatedAt and RowID of the previous page's last entry.
	Before   time.Time `sql:"p_before,timestamptz,null"`
	BeforeID string    `sql:"p_before_id,text,null"`
	Limit    int       `sql:"p_limit,int"`
}

var listMovements = postgres.Named[MovementFilter](`SELECT payments.list_movements(...)`)

// DisputeDetail is what the provider reported when a dispute opened.
type DisputeDetail struct {
	Reason    string    `json:"reason"`
	RespondBy time.Time `json:"respond_by"`
}

// ListedMovement is an entry of a list.
type ListedMovement struct {
	Movement

	RowID   string
	Dispute DisputeDetail
}

// ListMovements lists movements, newest first. A retried refund appears once.
func (s *Service) ListMovements(ctx context.Context, f MovementFilter) ([]ListedMovement, error) {
	var rows []struct {
		Movement MovementRow   `json:"movement"`
		Dispute  DisputeDetail `json:"dispute"`
	}
	if err := s.db.QueryRow(ctx, listMovements.SQL, listMovements.Args(f)...).Scan(&rows); err != nil {
		return nil, fmt.Errorf("list %ss: %w", f.Kind, err)
	}
	found := make([]ListedMovement, len(rows))
	for i, row := range rows {
		found[i] = ListedMovement{Movement: row.Movement.Movement(), RowID: row.Movement.ID, Dispute: row.Dispute}
	}
	return found, nil
}

// PatientDatabase returns the database handle for background work. It waits longer for a connection than the handle
// from Database does.
func (s *Service) PatientDatabase() guard.DB { return s.settling }

// Database returns the database handle for queries that other packages make while they serve an API request. It uses
// the service's connections and time limits.
func (s *Service) Database() guard.DB { return s.db }

package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

// The outcomes of a refused stock change.
const (
	SKUUnknown      guard.Outcome = "sku_unknown"
	StockOutOfRange guard.Outcome = "stock_out_of_range"
)

// These enclose each batch, so that it locks the stock only just before its commit; see payments.move_stock. The
// setting ends with the transaction, so a pooler cannot pass it on. A batch that noted nothing calls no function.
const (
	noteStockChangesSQL  = `pg_catalog.set_config('payonce.stock_changes', '{}', true)`
	storeStockChangesSQL = `SELECT payments.store_stock_changes()
 WHERE pg_catalog.current_setting('payonce.stock_changes') <> '{}'`
)

// Stock is the stock of one SKU. OnHand includes the reserved units.
type Stock struct {
	SKU       string `json:"sku"`
	OnHand    int64  `json:"on_hand"`
	Reserved  int64  `json:"reserved"`
	Available int64  `json:"available"`
}

// StockChange sets a SKU's units on hand to Quantity. If Relative is true, it adds Quantity instead.
type StockChange struct {
	// Guard makes the change idempotent, unless Guard.Key is empty.
	Guard guard.Request
	// Owner is the name of a merchant in the merchants file. It is empty for the stock that all other merchants share.
	Owner    string
	SKU      string
	Quantity int64
	Relative bool
}

type changeStockParams struct {
	Scope    string        `sql:"p_scope,text"`
	Key      string        `sql:"p_key,text,null"`
	Path     string        `sql:"p_request_path,text"`
	Hash     []byte        `sql:"p_request_hash,bytea"`
	TTL      time.Duration `sql:"p_ttl,interval"`
	Owner    string        `sql:"p_owner,text"`
	SKU      string        `sql:"p_sku,text"`
	Quantity int64         `sql:"p_quantity,bigint"`
	Relative bool          `sql:"p_relative,boolean"`
}

var changeStock = postgres.Named[changeStockParams](`SELECT ` + guardColumns + ` FROM payments.change_stock(...) AS r`)

// ChangeStock applies a change. If the outcome is Completed, the response body is the new Stock as JSON.
func (s *Service) ChangeStock(ctx context.Context, c StockChange) (Result, error) {
	var columns guard.Columns
	err := s.db.QueryRow(ctx, changeStock.SQL, changeStock.Args(changeStockParams{
		Scope: c.Guard.Scope, Key: c.Guard.Key, Path: c.Guard.Path, Hash: c.Guard.Hash, TTL: s.config.TTL,
		Owner: c.Owner, SKU: c.SKU, Quantity: c.Quantity, Relative: c.Relative,
	})...).Scan(columns.Targets()...)
	if err != nil {
		return Result{}, fmt.Errorf("change stock: %w", err)
	}
	return resultOf(columns.Result()), nil
}

// ListStock lists an owner's stock, sorted bytewise by SKU. The argument "from" is the first SKU to include.
func (s *Service) ListStock(ctx context.Context, owner, from string, limit int) ([]Stock, error) {
	var found []Stock
	err := s.db.QueryRow(ctx, `SELECT payments.list_stock(p_owner => $1::text, p_from => $2::text, p_limit => $3::int)`, owner, from, limit).Scan(&found)
	if err != nil {
		return nil, fmt.Errorf("list stock: %w", err)
	}
	return found, nil
}

// GetStock returns the stock of one SKU, or ErrNotFound.
func (s *Service) GetStock(ctx context.Context, owner, sku string) (Stock, error) {
	found, err := s.ListStock(ctx, owner, sku, 1)
	if err != nil {
		return Stock{}, err
	}
	if len(found) == 0 || found[0].SKU != sku {
		return Stock{}, fmt.Errorf("SKU %q: %w", sku, ErrNotFound)
	}
	return found[0], nil
}

// Reservation is the quantity of a SKU that one order has reserved.
type Reservation struct {
	OrderID  string `json:"order_id"`
	Merchant string `json:"merchant"`
	Quantity int64  `json:"quantity"`
	// CreatedAt is when the order was created.
	CreatedAt time.Time `json:"created_at"`
}

// ListReservations lists orders that hold units of an owner's SKU, oldest first.
func (s *Service) ListReservations(ctx context.Context, owner, sku string, limit int) ([]Reservation, error) {
	var found []Reservation
	err := s.db.QueryRow(ctx, `SELECT payments.list_reservations(p_sku => $1::text, p_owner => $2::text, p_limit => $3::int)`, sku, owner, limit).Scan(&found)
	if err != nil {
		return nil, fmt.Errorf("list the reservations of SKU %q: %w", sku, err)
	}
	return found, nil
}

// ShortItem is an item that cannot be reserved. Available is nil if its SKU is unknown.
type ShortItem struct {
	OrderItem

	Available *int64 `json:"available"`
}

// FindShortItem explains the outcome OutOfStock. It returns an item of the order that has too little stock, or nil if
// there is enough stock again.
func (s *Service) FindShortItem(ctx context.Context, merchant, orderID string) (*ShortItem, error) {
	var item *ShortItem
	if err := s.db.QueryRow(ctx, `SELECT payments.find_short_item(p_merchant => $1::text, p_order_id => $2::text)`, merchant, orderID).Scan(&item); err != nil {
		return nil, fmt.Errorf("check the stock of order %s: %w", orderID, err)
	}
	return item, nil
}

package payments

import (
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
)

const (
	guardColumns = `r.outcome, r.fence, r.recovered, r.response_status, r.response_headers, r.response_body, r.retry_after_ms`

	// A result without a movement, which is that of most charges, has two nulls here.
	movementColumnList = `pg_catalog.to_json(r.movement), pg_catalog.to_json(r.charge)`

	answerColumns = guardColumns + `, r.quiet, r.number, r.at, r.expires_at, ` + movementColumnList

	beginChargeSQL = `SELECT ` + answerColumns + `
  FROM payments.begin_charge(p_scope => $1::text, p_key => $2::text, p_request_path => $3::text, p_request_hash => $4::bytea,
       p_merchant => $5::text, p_order_id => $6::text, p_charge_id => $7::text, p_provider => $8::text, p_method => $9::text,
       p_terms => $10::text, p_amount => $11::bigint, p_currency => $12::text, p_number => $13::text, p_spare => $14::text,
       p_lease => $15::interval, p_ttl => $16::interval, p_checkout => $17::interval, p_again => $18::boolean,
       p_quiet => $19::interval) AS r`

	replaceChargeSQL = `SELECT ` + answerColumns + `
  FROM payments.replace_charge(p_scope => $1::text, p_key => $2::text, p_fence => $3::bigint, p_order_id => $4::text,
       p_old_id => $5::text, p_closed => $6::text, p_trade_no => nullif($7::text, ''), p_charge_id => $8::text,
       p_provider => $9::text, p_method => $10::text, p_terms => $11::text, p_number => $12::text, p_spare => $13::text,
       p_give_back => $14::boolean, p_lease => $15::interval, p_checkout => $16::interval) AS r`

	beginRefundSQL = `SELECT ` + answerColumns + `
  FROM payments.begin_refund(p_scope => $1::text, p_key => $2::text, p_request_path => $3::text, p_request_hash => $4::bytea,
       p_merchant => $5::text, p_order_id => $6::text, p_refund_id => nullif($7::text, ''), p_new_id => $8::text,
       p_amount => $9::bigint, p_lease => $10::interval, p_ttl => $11::interval, p_again => $12::boolean,
       p_quiet => $13::interval) AS r`

	finishSQL = `SELECT ` + answerColumns + `
  FROM payments.finish(p_scope => $1::text, p_key => $2::text, p_fence => $3::bigint, p_order_id => $4::text,
       p_movement_id => $5::text, p_status => $6::text, p_trade_no => nullif($7::text, ''), p_next_action => $8::jsonb,
       p_payable_until => $9::timestamptz, p_code => nullif($10::text, ''), p_message => nullif($11::text, ''),
       p_response_status => $12::int, p_response_headers => $13::jsonb, p_response_body => $14::bytea,
       p_give_back => $15::boolean) AS r`

	leaveSQL = `SELECT payments.leave(p_scope => $1::text, p_key => $2::text, p_fence => $3::bigint, p_order_id => $4::text,
       p_movement_id => $5::text, p_how => $6::text, p_code => nullif($7::text, ''), p_message => nullif($8::text, ''),
       p_answered => $9::boolean)`

	journalUnansweredSQL = `SELECT payments.journal_unanswered(p_merchant => $1::text, p_charge_id => $2::text,
       p_refund_id => nullif($3::text, ''), p_code => nullif($4::text, ''))`

	notificationSQL = `SELECT payments.apply_notification(p_provider => $1::text, p_event_key => $2::text, p_event => $3::text,
       p_order_id => nullif($4::text, ''), p_trade_no => nullif($5::text, ''), p_amount => CASE WHEN $7::text <> '' THEN $6::bigint END,
       p_currency => nullif($7::text, ''), p_refund_id => nullif($8::text, ''), p_refunded => nullif($9::bigint, 0),
       p_refunded_total => nullif($10::bigint, 0), p_code => nullif($11::text, ''), p_ttl => $12::interval,
       p_number => nullif($13::text, ''), p_charge_id => nullif($14::text, ''), p_paid_at => $15::timestamptz,
       p_prefix => $16::text, p_give_back => $17::boolean, p_respond_by => $18::timestamptz)`

	createOrderSQL = `SELECT ` + guardColumns + `
  FROM payments.create_order(p_merchant => $1::text, p_key => $2::text, p_request_path => $3::text,
       p_request_hash => $4::bytea, p_order_id => $5::text, p_amount => $6::bigint, p_currency => $7::text,
       p_items => ARRAY(SELECT ROW(i.sku, i.quantity)::payments.order_item
                          FROM ROWS FROM (pg_catalog.unnest($8::text[]), pg_catalog.unnest($9::bigint[]))
                               AS i (sku, quantity)),
       p_response_status => $10::int, p_response_headers => $11::jsonb, p_response_body => $12::bytea,
       p_ttl => $13::interval, p_expires_at => $14::timestamptz, p_scope => $15::text) AS r`

	cancelOrderSQL = `SELECT payments.cancel_order(p_merchant => $1::text, p_order_id => $2::text)`

	// commitSQL commits, where commits wait for a standby.
	commitSQL = `SELECT pg_catalog.count(pg_catalog.pg_logical_emit_message(true, 'payonce', ''))
 WHERE pg_catalog.current_setting('synchronous_standby_names') <> ''`

	listDueSQL = `SELECT d.merchant, d.order_id, d.movement_id
  FROM payments.list_due(p_providers => $1::text[], p_movement_id => nullif($2::text, ''), p_batch => $3::int) AS d`

	takeSQL = `SELECT r.task, r.scope, r.fence, r.quiet, ` + movementColumnList + `
  FROM payments.take(p_scope => $1::text, p_order_id => $2::text, p_movement_id => $3::text, p_lease => $4::interval,
       p_ttl => $5::interval, p_quiet => $6::interval, p_checkout => $7::interval) AS r`

	recordSQL = `SELECT payments.record(p_order_id => $1::text, p_movement_id => $2::text, p_status => $3::text,
       p_trade_no => nullif($4::text, ''), p_code => nullif($5::text, ''), p_message => nullif($6::text, ''),
       p_give_back => $7::boolean)`

	listExpiredSQL = `SELECT '', o, '' FROM payments.list_expired() AS o`

	expireOrderSQL = `SELECT payments.expire_order(p_order_id => $1::text)`

	settleCasesSQL = `SELECT payments.settle_cases()`

	unaskedSQL = `SELECT payments.unasked(p_providers => $1::text[])`

	getMovementSQL = `SELECT ` + movementColumnList + `
  FROM payments.get_movement(p_merchant => $1::text, p_movement_id => $2::text, p_kind => $3::text) AS r`

	orderColumns = `o.order_id, o.amount, o.currency, o.status, coalesce(o.paid_charge_id, ''), coalesce(o.open_charge_id, ''),
       o.refunded, o.disputed, o.expires_at, o.cancelled_at, o.created_at, o.updated_at`

	getOrderSQL = `SELECT ` + orderColumns + ` FROM payments.get_order(p_merchant => $1::text, p_order_id => $2::text) AS o`

	listOrdersSQL = `SELECT ` + orderColumns + `
  FROM payments.list_orders(p_merchant => $1::text, p_from => $2::timestamptz, p_before => $3::timestamptz,
       p_before_id => $4::text, p_status => nullif($5::text, ''), p_provider => nullif($6::text, ''), p_limit => $7::int) AS o`

	authorizeSQL = `SELECT coalesce(a.merchant, ''), coalesce(a.may, '') FROM payments.authorize(p_key_hash => $1::bytea) AS a`

	createAPIKeySQL = `SELECT payments.create_api_key(p_key_hash => $1::bytea, p_merchant => $2::text, p_label => $3::text, p_may => $4::text)`

	listKeysSQL = `SELECT k.key_id, k.merchant, k.label, k.created_at, k.revoked_at, k.last_used_at, k.may
  FROM payments.list_api_keys(p_merchant => nullif($1::text, '')) AS k`

	revokeAPIKeySQL = `SELECT k.outcome, k.merchant, k.label, k.revoked_at FROM payments.revoke_api_key(p_key_id => $1::text) AS k`
)

// Statements lists the statements that the server runs, to be prepared when a
// connection is made.
func Statements() []string {
	return []string{
		beginChargeSQL, replaceChargeSQL, beginRefundSQL, finishSQL, leaveSQL, journalUnansweredSQL,
		listDueSQL, takeSQL, recordSQL, notificationSQL,
		createOrderSQL, cancelOrderSQL, getMovementSQL, getOrderSQL, listOrdersSQL, authorizeSQL,
	}
}

// movementColumns are a movement, and the charge that a refund is of, as they are stored;
// null where a result has none.
type movementColumns struct{ row, charge *movementRow }

// movementRow is a row of payments.movements.
type movementRow struct {
	ID             string            `json:"movement_id"`
	Kind           Kind              `json:"kind"`
	OrderID        string            `json:"order_id"`
	ChargeID       string            `json:"of_id"`
	Key            string            `json:"idempotency_key"`
	Provider       string            `json:"provider"`
	Number         *string           `json:"number"`
	Attempt        *int32            `json:"attempt"`
	Method         string            `json:"method"`
	Amount         int64             `json:"amount"`
	Currency       string            `json:"currency"`
	Status         Status            `json:"status"`
	TradeNo        string            `json:"trade_no"`
	Next           map[string]string `json:"next_action"`
	PayableUntil   time.Time         `json:"payable_until"`
	FailureCode    string            `json:"failure_code"`
	FailureMessage string            `json:"failure_message"`
	CreatedAt      time.Time         `json:"created_at"`
	UpdatedAt      time.Time         `json:"updated_at"`
}

func (c *movementColumns) targets() []any { return []any{&c.row, &c.charge} }

func (c *movementColumns) movement() Movement {
	m := c.row.movement()
	if charge := c.charge.movement(); charge.ID != "" {
		m.charge = &charge
	}
	return m
}

// movement has no ID where there is none: PostgreSQL has a null for that, and a row of nulls.
func (r *movementRow) movement() Movement {
	if r == nil || r.ID == "" {
		return Movement{}
	}
	return Movement{
		ID: r.ID, Kind: r.Kind, OrderID: r.OrderID, ChargeID: r.ChargeID, Provider: r.Provider,
		Number: numberOf(r.Number, r.Provider, r.OrderID, r.Attempt), Method: r.Method,
		Money: money.Money{Amount: r.Amount, Currency: r.Currency}, Status: r.Status, TradeNo: r.TradeNo, Next: r.Next,
		PayableUntil: r.PayableUntil, FailureCode: r.FailureCode, FailureMessage: r.FailureMessage,
		CreatedAt: r.CreatedAt, UpdatedAt: r.UpdatedAt,
	}
}

// numberOf is our number at the provider. A charge of schema version 3 has none of its
// own: the order's, and at Stripe the attempt with it.
func numberOf(number *string, provider, orderID string, attempt *int32) string {
	switch {
	case number != nil:
		return *number
	case provider == "stripe" && attempt != nil:
		return fmt.Sprintf("%s/%d", orderID, *attempt)
	default:
		return orderID
	}
}

// answerRow is one row of payments.answer.
type answerRow struct {
	guard    guard.Columns
	quiet    *bool
	number   *string
	at, ends *time.Time
	movement movementColumns
}

func (r *answerRow) targets() []any {
	return append(append(r.guard.Targets(), &r.quiet, &r.number, &r.at, &r.ends), r.movement.targets()...)
}

func (r *answerRow) result() Result {
	result := resultOf(r.guard.Result())
	result.Movement = r.movement.movement()
	return result
}

func (r *answerRow) isQuiet() bool { return r.quiet != nil && *r.quiet }

// taskRow is one row of payments.task; all are null when there is nothing to do.
type taskRow struct {
	task, scope *string
	fence       *int64
	quiet       *bool
	movement    movementColumns
}

func (r *taskRow) targets() []any {
	return append([]any{&r.task, &r.scope, &r.fence, &r.quiet}, r.movement.targets()...)
}

func resultOf(answer guard.Result) Result {
	return Result{Outcome: answer.Outcome, Response: answer.Response, RetryAfter: answer.RetryAfter}
}

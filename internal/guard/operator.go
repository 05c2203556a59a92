package guard

import (
	"context"
	"fmt"
)

// The outcomes of guard.operator_take, in addition to Completed and Gone.
const (
	Taken Outcome = "taken"
	Held  Outcome = "held"
	// StaleAttempt means that another attempt has run since the one that Operation.Fence names.
	StaleAttempt Outcome = "stale"
)

// Operation is an operator's manual action on a key.
type Operation struct {
	Scope string
	Key   string
	// Action is "release" or "resolve".
	Action string
	// Actor names the person, 1 to 255 characters.
	Actor string
	// Reason is the operator's explanation, 1 to 1000 characters.
	Reason string
	// Force takes the key over even if a server is still working on it.
	Force bool
	// Fence names the attempt that the operator examined. Zero means any attempt.
	Fence int64
}

const operatorTakeSQL = `SELECT outcome, coalesce(fence, 0)
  FROM guard.operator_take(p_scope => $1::text, p_key => $2::text, p_action => $3::text, p_actor => $4::text,
       p_reason => $5::text, p_force => $6::boolean)`

const operatorTakeAttemptSQL = `SELECT outcome, coalesce(fence, 0)
  FROM guard.operator_take_attempt(p_scope => $1::text, p_key => $2::text, p_action => $3::text, p_actor => $4::text,
       p_reason => $5::text, p_force => $6::boolean, p_fence => $7::bigint)`

// TakeByHand takes over an unfinished key for an operator. The returned Holder is valid only if the outcome is Taken.
func TakeByHand(ctx context.Context, db DB, o Operation) (Outcome, Holder, error) {
	holder := Holder{Scope: o.Scope, Key: o.Key}
	var outcome string
	statement, args := operatorTakeSQL, []any{o.Scope, o.Key, o.Action, o.Actor, o.Reason, o.Force}
	if o.Fence != 0 {
		statement, args = operatorTakeAttemptSQL, append(args, o.Fence)
	}
	err := db.QueryRow(ctx, statement, args...).Scan(&outcome, &holder.Fence)
	if err != nil {
		return "", Holder{}, fmt.Errorf("take over the key: %w", err)
	}
	return Outcome(outcome), holder, nil
}

// Forgotten counts the keys that Forget deleted, and those that it left because they are running or in doubt.
type Forgotten struct {
	Forgotten  int64 `json:"forgotten"`
	Unfinished int64 `json:"unfinished"`
}

const operatorForgetSQL = `SELECT forgotten, unfinished
  FROM guard.operator_forget(p_scope => $1::text, p_key => nullif($2::text, ''), p_actor => $3::text, p_reason => $4::text,
       p_whole_scope => $5::boolean)`

// Forget deletes a completed key with its response, and logs the deletion. If wholeScope is true and o.Key is empty,
// it deletes all completed keys of the scope.
func Forget(ctx context.Context, db DB, o Operation, wholeScope bool) (Forgotten, error) {
	var result Forgotten
	err := db.QueryRow(ctx, operatorForgetSQL, o.Scope, o.Key, o.Actor, o.Reason, wholeScope).Scan(&result.Forgotten, &result.Unfinished)
	if err != nil {
		return Forgotten{}, fmt.Errorf("forget the key: %w", err)
	}
	return result, nil
}

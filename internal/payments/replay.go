package payments

import (
	"context"
	"fmt"

	"github.com/payonce/payonce/internal/guard"
)

const findResponseSQL = `SELECT ` + guardColumns + `
  FROM payments.find_response(p_merchant => $1::text, p_key => $2::text, p_request_path => $3::text, p_request_hash => $4::bytea) AS r`

// FindResponse returns the outcome guard.Replay if a response is stored for this request. It claims nothing.
func (s *Service) FindResponse(ctx context.Context, request guard.Request) (Result, error) {
	var columns guard.Columns
	err := s.starting("").QueryRow(ctx, findResponseSQL, request.Scope, request.Key, request.Path, request.Hash).Scan(columns.Targets()...)
	if err != nil {
		return Result{}, fmt.Errorf("look for a stored response: %w", err)
	}
	return resultOf(columns.Result()), nil
}

package alipay

import (
	"context"
	"encoding/json"
	"fmt"

	sdk "github.com/smartwalle/alipay/v3"
)

// send calls Alipay. The response is nil if the body is not a JSON object.
func send[A any](ctx context.Context, p *Provider, param sdk.Param) (*A, error) {
	var response transcoded[A]
	err := p.client.Request(ctx, given{param}, &response)
	return response.node, err
}

// The type given wraps a request and omits its empty fields from the JSON. The SDK would send some empty fields, and
// Alipay may reject an empty product_code or operator_id.
type given struct{ sdk.Param }

// MarshalJSON writes the biz_content.
func (g given) MarshalJSON() ([]byte, error) {
	written, err := json.Marshal(g.Param)
	if err != nil {
		return nil, fmt.Errorf("alipay: write the request: %w", err)
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(written, &fields); err != nil {
		return nil, fmt.Errorf("alipay: write the request: %w", err)
	}
	for name, value := range fields {
		if string(value) == `""` {
			delete(fields, name)
		}
	}
	return json.Marshal(fields)
}

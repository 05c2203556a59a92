package alipay

import (
	"context"
	"encoding/json"
	"fmt"

	sdk "github.com/smartwalle/alipay/v3"
)

// send asks Alipay and reads the answer, which is nil where it is no JSON object.
func send[A any](ctx context.Context, p *Provider, param sdk.Param) (*A, error) {
	var answer *A
	err := p.client.Request(ctx, given{param}, &answer)
	return answer, err
}

// given leaves out of a request what has no value: the SDK writes some empty fields,
// and Alipay may refuse an empty product_code or operator_id.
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

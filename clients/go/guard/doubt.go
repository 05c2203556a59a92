package guard

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// Doubt is a key that awaits a verdict. Fields that Claim also has mean the same here.
type Doubt struct {
	Scope, Key, DownstreamKey string
	FirstAttemptAt            time.Time
	// Note is what the option Note or JobNote stored. In ConfirmPaid it is nil if the key needs no verdict, for
	// example because its first attempt succeeded.
	Note json.RawMessage
	// IsJob means that the key belongs to Run.
	IsJob bool

	// The remaining fields are set only while settling.

	// Response is the key's stored response, or nil. Its client may have seen it, and no verdict replaces it.
	Response *Response
	Tx       pgx.Tx
	SQL      *SQLTx
}

// Reference returns what Claim.Reference returned to the handler.
func (d *Doubt) Reference(step string) string { return deriveReference(d.DownstreamKey, step) }

// Verdict says how a key's work ended, and what a retry gets. The zero Verdict means that this is not known yet, as
// with a pending payment: the transaction rolls back, and the key comes up again later.
type Verdict struct {
	// Header has additional headers of the response.
	Header http.Header
	name   string
	status int
	value  any
}

// Paid means that the provider has a charge, which the transaction records. Give a successful status only if the order
// is fulfilled. A retry gets the status with value as JSON. For a job, Run returns value, whatever the status.
func Paid(status int, value any) Verdict { return Verdict{name: "paid", status: status, value: value} }

// Unpaid means that the provider has no charge, and stores a decline. A call may still be on its way, so the verdict
// counts only from an hour and ten leases after the last attempt began.
func Unpaid(status int, value any) Verdict {
	return Verdict{name: "unpaid", status: status, value: value}
}

// Closed is Unpaid for a reference that can never be paid, so it counts at once.
func Closed(status int, value any) Verdict {
	return Verdict{name: "closed", status: status, value: value}
}

func (v Verdict) encode(isJob bool) (stored record, err error) {
	if stored.body, err = encodeResult(v.value, math.MaxInt32); err != nil {
		return stored, fmt.Errorf("JSON cannot hold the verdict's value: %w", err)
	}
	header := http.Header{"Content-Type": {"application/json"}}
	for name, values := range v.Header {
		header[http.CanonicalHeaderKey(name)] = values
	}
	stored.status, stored.headers = v.status, encodeHeaders(header, nil, slices.Collect(maps.Keys(header)))
	if isJob {
		stored.status = http.StatusOK
	} else if v.status < http.StatusOK || v.status > 599 {
		err = fmt.Errorf("the verdict's status must be 200 to 599, and is %d", v.status)
	}
	return stored, err
}

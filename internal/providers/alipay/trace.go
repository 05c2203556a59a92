package alipay

import (
	"cmp"
	"context"
	"net/http"

	"github.com/payonce/payonce/internal/providers/psp"
)

// watchedCall holds the headers of a call's response, which the SDK does not return.
type watchedCall struct{ header http.Header }

type watchedCallKey struct{}

func watchCall(ctx context.Context) (context.Context, *watchedCall) {
	call := &watchedCall{}
	return context.WithValue(ctx, watchedCallKey{}, call), call
}

// annotate copies Alipay's request ID and Retry-After from the headers to the result. The request ID is in the header
// trace_id, where Alipay's Node.js SDK reads it too.
func (c *watchedCall) annotate(result *psp.Response) {
	result.RequestID = cmp.Or(c.header.Get("trace_id"), result.RequestID)
	result.RetryAfter = psp.RetryAfter(c.header)
}

type headerRecorder struct{ next http.RoundTripper }

// RoundTrip records the headers of the first response only, because a certificate
// download may follow it.
func (r headerRecorder) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := r.next.RoundTrip(request)
	if call, watched := request.Context().Value(watchedCallKey{}).(*watchedCall); watched && err == nil && call.header == nil {
		call.header = response.Header
	}
	return response, err
}

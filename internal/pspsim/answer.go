package pspsim

import "net/http"

// answer is a provider's HTTP response to one request.
type answer struct {
	status int
	header http.Header
	body   []byte
	// isList is true for a page of a list. Normally a buyer can pay once the payment's QR code or link has reached the
	// shop in a response. A code in a list does not count if its order already has another delivered code, because the
	// shop would not show it to the buyer.
	isList bool
}

func (a answer) write(w http.ResponseWriter) {
	for name, values := range a.header {
		w.Header()[name] = values
	}
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body)
}

// cutConnection sends the first bytes of a response and then closes the connection.
// Without those bytes, an HTTP client may assume that a reused connection was closed
// while idle, and retry the request by itself. Go's client does so for a GET and for any
// request with an Idempotency-Key.
func cutConnection(w http.ResponseWriter) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	_, _ = conn.Write([]byte("HTTP/1.1 "))
	_ = conn.Close()
}

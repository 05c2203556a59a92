package pspsim

import "net/http"

// answer is a provider's HTTP response to one request.
type answer struct {
	status int
	header http.Header
	body   []byte
	// isList is true for a page of a list. Normally, any response that contains a QR code or link lets the buyer pay
	// with it. A list does not if the shop has already received another usable code for the same order, because the
	// shop would not show the listed code to the buyer.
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

package pspsim

import "net/http"

// answer is a provider's HTTP response to one request.
type answer struct {
	status int
	header http.Header
	body   []byte
	// isList is true if the response is a page of a list. The simulator tracks which QR codes and links the shop has
	// received, because a buyer can pay only those. A code or link in a list counts as received only if the shop has
	// no other usable one for that order; see writeResponse.
	isList bool
}

func (a answer) write(w http.ResponseWriter) {
	for name, values := range a.header {
		w.Header()[name] = values
	}
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body)
}

// cutConnection sends the first bytes of a response and then closes the connection. If it sent nothing, an HTTP client
// could assume that a reused connection was closed while idle, and retry automatically. Go's client does so for a GET
// and for any request with an Idempotency-Key.
func cutConnection(w http.ResponseWriter) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	_, _ = conn.Write([]byte("HTTP/1.1 "))
	_ = conn.Close()
}

package proxy

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

// NewHTTP2Config returns the HTTP/2 settings that the proxy's server needs.
//
// A stream's window is small, because the server buffers that much before any handler has counted it. A connection's
// window exceeds those of all its streams together, so that bodies that wait for memory never hold up other streams.
func NewHTTP2Config() *http.HTTP2Config {
	const streams, window = 250, 64 << 10
	return &http.HTTP2Config{
		MaxConcurrentStreams: streams, MaxReadFrameSize: 16 << 10,
		MaxReceiveBufferPerStream: window, MaxReceiveBufferPerConnection: (streams + 1) * window,
	}
}

// bufferBody reads a body of at most limit bytes. The caller must pass the result to releaseBody.
//
// A body that outgrows smallBody reserves all that it can need in one step. So a waiting request holds none of the
// memory that others wait for, and merely announcing a large body reserves nothing.
func (p *Proxy) bufferBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	source, setDeadline := http.MaxBytesReader(w, r.Body, limit), http.NewResponseController(w).SetReadDeadline
	if r.ContentLength >= 0 {
		limit = r.ContentLength
	}
	deadline := time.Now().Add(bodyWithin)
	_ = setDeadline(deadline)
	defer func() { _ = setDeadline(time.Time{}) }()
	body, err := readUpTo(source, make([]byte, 0, 512), smallBody)
	if !errors.Is(err, io.ErrShortBuffer) {
		return body, err
	}

	size := max(limit, limit+1) // one more byte to find the end, unless that overflows
	left := time.Until(deadline)
	_ = setDeadline(time.Time{}) // the wait does not count against the client
	err = p.reserveBody(r.Context(), countExcess(size))
	_ = setDeadline(time.Now().Add(left))
	if err != nil {
		_, _ = io.Copy(io.Discard, source) // many clients read no response before they have sent everything
		return nil, err
	}
	if body, err = readUpTo(source, body, size); err != nil {
		body = nil
	}
	p.memory.bodies.Release(countExcess(size) - countExcess(int64(cap(body))))
	return body, err
}

// readUpTo appends source to body, whose capacity grows to at most size. If that fills up, it returns
// io.ErrShortBuffer.
func readUpTo(source io.Reader, body []byte, size int64) ([]byte, error) {
	for int64(len(body)) < size {
		if len(body) == cap(body) {
			body = append(make([]byte, 0, min(2*int64(cap(body)), size)), body...)
		}
		n, err := source.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		if errors.Is(err, io.EOF) {
			return body, nil
		} else if err != nil {
			return body, err
		}
	}
	return body, io.ErrShortBuffer
}

// reserveBody queues for the memory of a large body. The queue may take only half of the requests that the proxy
// admits, which leaves room for those with small bodies.
func (p *Proxy) reserveBody(ctx context.Context, size int64) error {
	if p.memory.bodies.TryAcquire(size) {
		return nil
	}
	queued := p.memory.queued.Add(1)
	defer p.memory.queued.Add(-1)
	if p.admission.Limit > 0 && queued > int64(p.admission.Limit/2) {
		return errNoMemory
	}
	waiting, cancel := context.WithTimeout(ctx, p.memory.bodyWait)
	defer cancel()
	defer context.AfterFunc(p.halted, cancel)()
	if p.memory.bodies.Acquire(waiting, size) != nil {
		return errNoMemory
	}
	return nil
}

func (m *memory) releaseBody(body []byte) { m.bodies.Release(countExcess(int64(cap(body)))) }

func countExcess(size int64) int64 { return max(size-smallBody, 0) }

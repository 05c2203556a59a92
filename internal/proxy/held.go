package proxy

import (
	"bytes"
	"errors"
	"io"
	"sync"
)

var errDropped = errors.New("the body was dropped to free its memory")

// heldBody is a body in memory that can be dropped at any time. Its readers keep no reference to the bytes, so the
// memory is free even while a handler that has such a reader is blocked on a client.
type heldBody struct {
	mu   sync.Mutex
	data []byte
	size int
	// release returns the memory to where it was counted. It is nil once the body has been dropped.
	release func()
	// isRead means that the newest reader has reached the end. endsWithRead drops the body when it does.
	isRead, endsWithRead bool
}

func holdBody(data []byte, release func()) *heldBody {
	return &heldBody{data: data, size: len(data), release: release}
}

// open returns a reader from the start of the body. That of a small body outlasts a drop.
func (b *heldBody) open() io.Reader {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isRead = b.size <= smallBody && b.release != nil; b.isRead {
		return bytes.NewReader(b.data)
	}
	return &heldReader{body: b}
}

// drop frees the body. It is safe to repeat.
func (b *heldBody) drop() {
	b.mu.Lock()
	release := b.release
	b.data, b.release = nil, nil
	b.mu.Unlock()
	if release != nil {
		release()
	}
}

// dropAfterRead frees the body as soon as it has been read to its end.
func (b *heldBody) dropAfterRead() {
	b.mu.Lock()
	b.endsWithRead = true
	isRead := b.isRead
	b.mu.Unlock()
	if isRead {
		b.drop()
	}
}

type heldReader struct {
	body *heldBody
	at   int
}

func (r *heldReader) Read(into []byte) (int, error) {
	b := r.body
	if r.at == b.size {
		return 0, io.EOF
	}
	b.mu.Lock()
	if b.release == nil {
		b.mu.Unlock()
		return 0, errDropped
	}
	n := copy(into, b.data[r.at:])
	r.at += n
	b.isRead = r.at == b.size
	ends := b.isRead && b.endsWithRead
	b.mu.Unlock()
	if ends {
		b.drop()
	}
	return n, nil
}

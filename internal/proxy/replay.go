package proxy

import (
	"context"
	"io"
	"net/http"
	"strconv"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
)

// shortReplay is the size up to which a replay is decompressed before it is sent. Its decoder then never waits for a
// client.
const shortReplay = 1 << 20

// replay sends a stored response in a coding that the client accepts.
func (p *Proxy) replay(w http.ResponseWriter, r *http.Request, rule *Rule, response guard.Response) {
	for name, value := range response.Headers {
		response.Headers[name] = fromText(value)
	}
	for _, name := range addressHeaders {
		if location, ok := response.Headers[name]; ok {
			response.Headers[name] = p.relocate(r, rule, response.Status, location)
		}
	}
	codings := response.Headers["Content-Encoding"]
	isLong := false
	var err error
	if codings != "" && !accepts(r.Header, codings) {
		err = p.memory.replays.spend(r.Context(), estimateDecoders(codings)+3*shortReplay, func() {
			if content := unpacked(r.Header, response); content != nil {
				plain, err := io.ReadAll(io.LimitReader(content, shortReplay+1))
				if isLong = err != nil || len(plain) > shortReplay; !isLong {
					response.Body = plain
				}
			}
		})
	}
	if isLong {
		err = p.streamReplay(w, r, response, codings)
	} else if err == nil {
		body := p.memory.downloads.hold(response.Body)
		defer body.drop()
		if body.size > smallBody {
			response.Body = nil // only the held body may keep the bytes
			w.Header().Set("Content-Length", strconv.Itoa(body.size))
			writeReplay(w, response, body.open())
		} else {
			writeReplay(w, response, nil)
		}
	}
	if err != nil {
		httpserver.WriteProblem(w, *rejectForMemory(w, r))
	}
}

// streamReplay decompresses a response while the client reads it.
func (p *Proxy) streamReplay(w http.ResponseWriter, r *http.Request, response guard.Response, codings string) error {
	memory := &share{most: min(estimateDecoders(codings)+int64(len(response.Body)), streamWork)}
	waiting, cancel := context.WithTimeout(r.Context(), memoryWait)
	defer cancel()
	if err := p.memory.streams.grow(waiting, memory, memory.most); err != nil {
		return err
	}
	defer p.memory.streams.release(memory)
	content, err := unpack(codings, response.Body)
	if err == nil {
		response.Body = nil
		writeReplay(w, response, content)
	}
	return err
}

// writeReplay writes a response, and then the rest of its body unless that is nil.
func writeReplay(w http.ResponseWriter, response guard.Response, rest io.Reader) {
	disableSniffing(w.Header())
	httpserver.WriteReplay(w, response)
	if rest == nil {
		return
	}
	if _, err := io.Copy(w, rest); err != nil {
		panic(http.ErrAbortHandler) // the client must not mistake a partial body for a complete one
	}
}

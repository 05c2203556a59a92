package guard

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Response is what a handler has written. Status is 0 if the handler has written nothing.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// recorder holds back a handler's response until it is stored.
type recorder struct {
	w      http.ResponseWriter
	status int
	header http.Header
	body   []byte
}

// Response returns what has been written so far.
func (c *recorder) Response() Response { return Response{c.status, c.header, c.body} }

func (c *recorder) reset() { c.status, c.header, c.body = 0, c.w.Header().Clone(), nil }

func (c *recorder) Header() http.Header { return c.header }

func (c *recorder) WriteHeader(status int) {
	if c.status == 0 && status >= http.StatusOK {
		c.status = status
	}
}

func (c *recorder) Write(part []byte) (int, error) {
	c.WriteHeader(http.StatusOK)
	c.body = append(c.body, part...)
	return len(part), nil
}

// Flush sends nothing, because the response is held back until it is stored.
func (c *recorder) Flush() { c.WriteHeader(http.StatusOK) }

func (c *recorder) SetWriteDeadline(deadline time.Time) error {
	return http.NewResponseController(c.w).SetWriteDeadline(deadline)
}

func (c *recorder) SetReadDeadline(deadline time.Time) error {
	return http.NewResponseController(c.w).SetReadDeadline(deadline)
}

// isComplete reports whether the response written so far is whole, judging by its Content-Length, a 204 status or valid
// JSON.
func (c *recorder) isComplete() bool {
	if length := c.header.Get("Content-Length"); length != "" {
		return c.status != 0 && length == strconv.Itoa(len(c.body))
	}
	return c.status == http.StatusNoContent || strings.HasPrefix(c.header.Get("Content-Type"), "application/json") && json.Valid(c.body)
}

// encodeHeaders returns the headers to store. earlier has those that were set before the handler ran.
func encodeHeaders(header, earlier http.Header, extra []string) string {
	members := make([]byte, 0, 128)
	for _, names := range [][]string{contract.StoredHeaders, extra} {
		for _, name := range names {
			if values := listStoredValues(header, earlier, name); len(values) > 0 {
				members = append(appendString(members, name), ':')
				members = append(appendString(members, encodeHeaderValue(strings.Join(values, ", "))), ',')
			}
		}
	}
	return "{" + string(bytes.TrimSuffix(members, []byte{','})) + "}"
}

func listStoredValues(header, earlier http.Header, name string) []string {
	values := header.Values(name)
	switch {
	case isCookie(name): // Skip cookies from earlier middleware, which sets them again on a replay.
		return slices.DeleteFunc(slices.Clone(values), func(cookie string) bool {
			return slices.Contains(earlier.Values(name), cookie)
		})
	case name == "Content-Encoding" && earlier.Get(name) != "":
		return nil // An outer middleware has set the header, but will compress the body only later.
	}
	return values
}

func (c *recorder) send() {
	clear(c.w.Header())
	maps.Copy(c.w.Header(), c.header)
	c.w.WriteHeader(c.status)
	_, _ = c.w.Write(c.body)
}

type problem struct {
	Type       string `json:"type"`
	Code       string `json:"code"`
	Status     int    `json:"status"`
	Title      string `json:"title"`
	Detail     string `json:"detail"`
	Retry      string `json:"retry"`
	RetryAfter int    `json:"retry_after,omitempty"`
}

func (p problem) send(w http.ResponseWriter, name string, asPage bool) {
	if p.RetryAfter > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(p.RetryAfter))
	}
	p.Type, p.RetryAfter = contract.ProblemBase+p.Code, 0
	w.Header().Set("Cache-Control", "no-store")
	if asPage {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(p.Status)
		text := cmp.Or(contract.PageTexts[name], contract.PageTexts["default"])
		_, _ = strings.NewReplacer("{text}", text, "{code}", p.Code).WriteString(w, contract.ProblemPage)
		return
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p)
}

// isNavigation reports whether a browser will show the response as a page. Over plain HTTP, browsers send no
// Sec-Fetch-Mode.
func isNavigation(r *http.Request) bool {
	mode, accept := r.Header.Get("Sec-Fetch-Mode"), r.Header.Get("Accept")
	return mode == "navigate" ||
		mode == "" && strings.HasPrefix(accept, "text/html") && strings.Contains(accept, "application/xhtml+xml")
}

// outcome is what the guard sends instead of the handler's response. It is either a replay or a "problem", which is one
// of the guard's own error responses. name says which.
type outcome struct {
	name          string
	status        int
	headers, body []byte
	// cause is the error behind a problem, if there is one.
	cause error
}

func (o *outcome) isConflict() bool { return o != nil && o.name == "conflict" }

func (o *outcome) targets(more ...any) []any {
	return append([]any{&o.name, &o.status, &o.headers, &o.body}, more...)
}

func (o *outcome) send(w http.ResponseWriter, r *http.Request, g *Guard) {
	if message, ok := contract.Messages[o.name]; ok {
		slog.ErrorContext(r.Context(), "payonce: "+message)
	}
	var headers map[string]string
	if o.name != "replay" || json.Unmarshal(o.headers, &headers) != nil {
		known, ok := contract.Problems[o.name]
		if !ok {
			known = contract.Problems["failed"]
		}
		known.send(w, o.name, !g.refusesInJSON.Load() && isNavigation(r))
		return
	}
	var body io.Reader = bytes.NewReader(o.body)
	if coding := headers["Content-Encoding"]; coding != "" && !accepts(r, coding) {
		if plain, err := decompress(coding, o.body); err == nil {
			body = plain
			delete(headers, "Content-Encoding")
		}
	}
	restoreHeaders(w.Header(), headers)
	w.Header().Set("Idempotency-Replayed", "true")
	w.WriteHeader(o.status)
	_, _ = io.Copy(w, body)
}

func restoreHeaders(into http.Header, headers map[string]string) {
	for name, value := range headers {
		if isCookie(name) {
			for _, cookie := range splitCookies(decodeHeaderValue(value)) {
				into.Add(name, cookie)
			}
		} else if !strings.HasPrefix(name, "Access-Control-") || into.Get(name) == "" {
			into.Set(name, decodeHeaderValue(value))
		}
	}
}

func decompress(coding string, body []byte) (io.Reader, error) {
	if coding == "deflate" {
		return zlib.NewReader(bytes.NewReader(body))
	}
	return gzip.NewReader(bytes.NewReader(body))
}

func accepts(r *http.Request, coding string) bool {
	for offer := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		if name, parameters, err := mime.ParseMediaType(offer); err == nil && name == coding {
			return parameters["q"] == "" || strings.Trim(parameters["q"], "0.") != ""
		}
	}
	return false
}

package guard

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

var (
	quotedKey     = regexp.MustCompile(`(?s)^"((?:[^"\\]|\\["\\])*)"(.*)$`)
	keyParameters = regexp.MustCompile(`^(?:` + contract.KeyParameters + `)$`)
	keyEscape     = regexp.MustCompile(`\\(.)`)
)

// request holds the parts of a request that a retry must repeat exactly.
type request struct {
	key, target string
	body        []byte
	// mayRepeat means that key is an unquoted header with a comma, so it may be several copies of one key.
	mayRepeat bool
	// hash identifies the body. It leaves out what may change on a retry, such as a multipart boundary.
	//
	// rawHash is a fallback, so that a retry still matches a key that was stored under another hashing rule. The stored
	// hash may equal either hash or rawHash. Normally rawHash is the hash of the body's exact bytes. On a route with
	// the Fingerprint option, it is the hash that the route used before that option was added.
	hash, rawHash [sha256.Size]byte
}

// readRequest reads the request's key and body. If the request is invalid, it returns the error response to send. If
// the key should be in the header and is absent, the body is not read.
func (s *Route) readRequest(w http.ResponseWriter, r *http.Request, optional bool) (read request, instead *outcome) {
	if s.findKey == nil {
		read.key, instead = readKeyHeader(r)
	}
	if instead == nil && (s.findKey != nil || read.key != "") {
		read.body, instead = readBody(w, r, s.limit)
	}
	if instead == nil && s.findKey != nil {
		read.key = callWithBody(s.findKey, r, read.body)
		if read.key != "" && !isValidKey(read.key) {
			instead = &outcome{name: "key_invalid"}
		}
	}
	switch {
	case instead != nil:
		return request{}, instead
	case read.key != "":
		read, instead = s.fingerprint(r, read.key, read.body)
		read.mayRepeat = s.findKey == nil && strings.Contains(read.key, ",") &&
			read.key == r.Header.Get("Idempotency-Key")
		return read, instead
	case s.findKey != nil && isConsumed(r, read.body):
		return request{}, reportConsumed(r) // The key may have been in the body, which is gone.
	case optional:
		return read, nil
	}
	return request{}, &outcome{name: "key_missing"}
}

// callWithBody calls an application's function with a copy of the request, so that the function can parse a form
// without consuming the body.
func callWithBody[T any](call func(*http.Request, []byte) T, r *http.Request, body []byte) T {
	lent := r.WithContext(r.Context())
	lent.Body = io.NopCloser(bytes.NewReader(body))
	defer func() {
		if lent.MultipartForm != nil && lent.MultipartForm != r.MultipartForm {
			_ = lent.MultipartForm.RemoveAll()
		}
	}()
	return call(lent, body)
}

func readKeyHeader(r *http.Request) (string, *outcome) {
	switch keys := r.Header.Values("Idempotency-Key"); len(keys) {
	case 0:
		return "", nil
	case 1:
		if key := parseKey(keys[0]); key != "" {
			return key, nil
		}
		return "", &outcome{name: "key_invalid"}
	}
	return "", &outcome{name: "key_repeated"}
}

func readBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, *outcome) {
	if r.ContentLength > limit {
		return nil, &outcome{name: "body_too_large"}
	}
	source := r.Body
	if source == nil {
		source = http.NoBody
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, source, limit))
	if tooLarge := new(http.MaxBytesError); errors.As(err, &tooLarge) {
		return nil, &outcome{name: "body_too_large"}
	} else if err != nil {
		return nil, &outcome{name: "body_malformed"}
	}
	return body, nil
}

func isParsed(r *http.Request) bool { return len(r.PostForm) > 0 || r.MultipartForm != nil }

func isConsumed(r *http.Request, body []byte) bool {
	return len(body) == 0 && hadBody(r) && !isParsed(r)
}

// hadBody asks the marker about a body of unknown length, which looks like an empty one once it has been read.
func hadBody(r *http.Request) bool {
	m, isMarked := r.Context().Value(markerKey{}).(*marker)
	return r.ContentLength > 0 || isMarked && m.hasBody.Load()
}

type watchedBody struct {
	io.ReadCloser
	marker *marker
}

func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.marker.hasBody.CompareAndSwap(false, n > 0)
	return n, err
}

func reportConsumed(r *http.Request) *outcome {
	slog.ErrorContext(r.Context(), "payonce: earlier middleware has consumed the body, so retries cannot be compared; restore r.Body")
	return &outcome{name: "failed"}
}

func (s *Route) fingerprint(r *http.Request, key string, body []byte) (request, *outcome) {
	target, query, _ := strings.Cut(cmp.Or(r.RequestURI, r.URL.RequestURI()), "?")
	if query != "" {
		target += "?" + query
	}
	hash := sha256.Sum256(body)
	read := request{key: key, target: r.Method + " " + target, body: body, hash: hash, rawHash: hash}
	kind, parameters, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err == nil && strings.HasPrefix(kind, "multipart/") {
		read.hash = sha256.Sum256(bytes.ReplaceAll(body, []byte("--"+parameters["boundary"]), []byte("--")))
	}
	if isParsed(r) { // Earlier middleware has parsed the form.
		if read.hash, err = hashForm(r); err != nil {
			return request{}, &outcome{name: "body_malformed"}
		}
		if len(body) == 0 { // The hash of the empty body would match every form.
			read.rawHash = read.hash
		}
	} else if isConsumed(r, body) {
		return request{}, reportConsumed(r)
	}
	if s.describeBody != nil {
		if description := callWithBody(s.describeBody, r, body); description != "" {
			read.hash, read.rawHash = sha256.Sum256([]byte(description)), read.hash
		}
	}
	return read, nil
}

func hashForm(r *http.Request) (sum [sha256.Size]byte, err error) {
	hash := sha256.New()
	_, _ = fmt.Fprintln(hash, r.PostForm.Encode())
	files := cmp.Or(r.MultipartForm, &multipart.Form{}).File
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for _, header := range files[name] {
			file, err := header.Open()
			if err != nil {
				return sum, err
			}
			_, _ = fmt.Fprintf(hash, "%q %q %d\n", name, header.Filename, header.Size)
			_, err = io.Copy(hash, file)
			if err = errors.Join(err, file.Close()); err != nil {
				return sum, err
			}
		}
	}
	return [sha256.Size]byte(hash.Sum(nil)), nil
}

// parseKey returns the key, or "" if it is malformed. It removes the quotes and any parameters from a quoted key (RFC
// 8941), so that the key equals its unquoted form.
func parseKey(value string) string {
	if strings.HasPrefix(value, `"`) {
		inner := quotedKey.FindStringSubmatch(value)
		if inner == nil || inner[2] != "" && (len(inner[2]) > maxKeyLength || !keyParameters.MatchString(inner[2])) {
			return ""
		}
		value = keyEscape.ReplaceAllString(inner[1], "$1")
	}
	if !isValidKey(value) {
		return ""
	}
	return value
}

func isValidKey(key string) bool {
	return key != "" && len(key) <= maxKeyLength && !strings.ContainsFunc(key, func(character rune) bool { return character < ' ' || character > '~' })
}

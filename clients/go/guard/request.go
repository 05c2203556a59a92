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
	quotedKey = regexp.MustCompile(`^"((?:[^"\\]|\\["\\])*)"$`)
	keyEscape = regexp.MustCompile(`\\(.)`)
	validKey  = regexp.MustCompile(`^[ -~]{1,255}$`)
)

// request is what a retry has to repeat.
type request struct {
	key, target string
	body        []byte
	// hash leaves out the multipart boundary, which changes on a retry; rawHash does not.
	hash, rawHash [sha256.Size]byte
}

// readRequest returns the request or a problem.
func readRequest(w http.ResponseWriter, r *http.Request, limit int64, legacy bool) (request, *outcome) {
	keys := r.Header.Values("Idempotency-Key")
	if len(keys) == 0 {
		return request{}, &outcome{name: "key_missing"}
	}
	key := parseKey(keys[0])
	switch {
	case len(keys) > 1:
		return request{}, &outcome{name: "key_repeated"}
	case key == "":
		return request{}, &outcome{name: "key_invalid"}
	case r.ContentLength > limit:
		return request{}, &outcome{name: "body_too_large"}
	}
	source := r.Body
	if source == nil {
		source = http.NoBody
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, source, limit))
	if tooLarge := new(http.MaxBytesError); errors.As(err, &tooLarge) {
		return request{}, &outcome{name: "body_too_large"}
	} else if err != nil {
		return request{}, &outcome{name: "body_malformed"}
	}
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
	if len(r.PostForm) > 0 || r.MultipartForm != nil { // earlier middleware has parsed the body
		if read.hash, err = hashForm(r); err != nil {
			return request{}, &outcome{name: "body_malformed"}
		}
		if !legacy && len(body) == 0 { // only Legacy has stored such keys with the hash of nothing
			read.rawHash = read.hash
		}
	} else if len(body) == 0 && r.ContentLength > 0 && !legacy {
		slog.ErrorContext(r.Context(), "payonce: earlier middleware has consumed the body, so retries cannot be compared; restore r.Body")
		return request{}, &outcome{name: "failed"}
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

// parseKey returns the key, or "" if it is malformed. A quoted key (RFC 8941) equals the bare one.
func parseKey(value string) string {
	if strings.HasPrefix(value, `"`) {
		inner := quotedKey.FindStringSubmatch(value)
		if inner == nil {
			return ""
		}
		value = keyEscape.ReplaceAllString(inner[1], "$1")
	}
	return validKey.FindString(value)
}

package proxy

import (
	"bytes"
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
)

// maxPath is the longest request path, in characters, that guard.claim takes.
const maxPath = 2048

// requestPath returns the method and path to store with the key, or their hash if they are too long.
func requestPath(method, escapedPath string) string {
	path := method + " " + escapedPath
	if len(path) > maxPath {
		return "sha256:" + digest(path)
	}
	return path
}

// hashRequest returns the request's fingerprint, as soon as there is memory to compute it. It is followed by the other
// forms that a stored key of the same request may have.
func (p *Proxy) hashRequest(r *http.Request, rule *Rule, body []byte) (hashes [][]byte, err error) {
	codings := strings.Join(r.Header.Values("Content-Encoding"), ",")
	decoders := estimateDecoders(codings)
	queue, size := p.memory.large, int64(len(body))
	if decoders > 0 {
		size = rule.RequestLimit
	} else if size <= smallBody {
		queue = p.memory.small
	}
	copies := int64(3) // two while the body is decompressed, and one without its multipart boundary
	if rule.Fingerprint != Raw {
		copies += jsonGrowth
	}
	err = queue.spend(r.Context(), decoders+copies*size, func() {
		plain := decodeRequestBody(r.Header, body, rule.RequestLimit)
		hashes = append(hashes, rule.fingerprint(r, plain))
		if rule.Fingerprint == JSONFields { // a key may be stored raw if an unselected field is ambiguous
			hashes = append(hashes, (&Rule{Fingerprint: Raw}).fingerprint(r, plain))
		}
		if !bytes.Equal(plain, body) { // a key may have the fingerprint of the compressed body
			hashes = append(hashes, rule.fingerprint(r, body))
		}
	})
	return slices.CompactFunc(hashes, bytes.Equal), err
}

// fingerprint hashes the parts of a request that a retry must repeat: the query string and the body, without any
// multipart boundary. In the mode Raw, a request without a query string gets the plain SHA-256 of that body.
//
// The other modes hash the body, or its selected fields, as canonical JSON. They fall back to Raw if the body is not
// JSON, if a value that counts is ambiguous, or if the body has none of the selected fields.
func (r *Rule) fingerprint(request *http.Request, body []byte) []byte {
	form, query := "", request.URL.RawQuery
	body = removeBoundary(request.Header.Get("Content-Type"), body)
	if r.Fingerprint != Raw {
		if canonical, err := r.canonical(body); err == nil {
			form, body = string(r.Fingerprint), canonical
		}
	}
	sum := sha256.Sum256(body)
	if form == "" && query == "" {
		return sum[:]
	}
	both := sha256.New()
	_, _ = fmt.Fprintf(both, "%s %d %s %s", form, len(query), query, sum[:])
	return both.Sum(nil)
}

// removeBoundary removes the boundary from a multipart body, because clients generate a new one for each attempt.
func removeBoundary(contentType string, body []byte) []byte {
	kind, parameters, err := mime.ParseMediaType(contentType)
	if err != nil || !strings.HasPrefix(kind, "multipart/") || parameters["boundary"] == "" {
		return body
	}
	return bytes.ReplaceAll(body, []byte("--"+parameters["boundary"]), []byte("--"))
}

// canonical returns the body, or its selected fields, in the form of RFC 8785.
func (r *Rule) canonical(body []byte) (form []byte, err error) {
	value := jsontext.Value(body)
	if r.Fingerprint == JSONFields {
		if value, err = selectFields(body, r.FingerprintFields); err != nil {
			return nil, err
		}
	}
	// Stored fingerprints compare a lone number or literal byte for byte if there is white space around it.
	isPaddedLiteral := !strings.ContainsRune(`{["`, rune(value.Kind())) && len(bytes.TrimSpace(body)) < len(body)
	if isPaddedLiteral || !isExact(value) {
		return nil, errNotExact
	}
	value = value.Clone()
	err = value.Canonicalize(lenient...) // isExact has checked the names, which takes much memory
	return value, err
}

// errNoField means that a body has none of the selected fields. Rule.fingerprint then hashes the raw body, because
// otherwise all such bodies would count as the same request.
var errNoField = errors.New("the body has none of the fingerprint_fields")

// selectFields returns a JSON object that maps each pointer to its value. A missing field is left out, so that it
// differs from a null one.
func selectFields(body sentJSON, pointers []string) (jsontext.Value, error) {
	if !isJSON(body) {
		return nil, errNotExact
	}
	fields := map[string]jsontext.Value{}
	for _, text := range pointers {
		pointer, err := jsonpointer.New(text)
		if err != nil {
			return nil, fmt.Errorf("JSON pointer %s: %w", text, err)
		}
		field, _, err := pointer.Get(body)
		if value, found := field.(sentJSON); found {
			fields[text] = jsontext.Value(value)
		} else if !errors.Is(err, errNoField) {
			return nil, errNotExact
		}
	}
	if len(fields) == 0 {
		return nil, errNoField
	}
	return json.Marshal(fields, lenient...)
}

func checkPointer(text string) error {
	if _, err := jsonpointer.New(text); err != nil || text == "" {
		return fmt.Errorf("fingerprint_fields: %q is not a JSON pointer such as /amount", text)
	}
	return nil
}

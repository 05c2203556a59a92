package api

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/config/textfile"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	jsonType = "application/json"
	// maxBody bounds a request body, in bytes. It fits every field at its limit, even if each character is escaped as a
	// surrogate pair of 12 bytes.
	maxBody = 512 << 10
	// maxText bounds a text field, in characters.
	maxText = 1024
)

// readObject parses the body as one JSON object. It also returns the SHA-256 of the body as it was sent.
func readObject(w http.ResponseWriter, r *http.Request) ([]byte, *fields, *httpserver.Problem) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		rejected := httpserver.BodyTooLarge.Detail(fmt.Sprintf("At most %d bytes.", maxBody))
		return nil, nil, &rejected
	case err != nil:
		rejected := httpserver.BodyIncomplete.Problem()
		return nil, nil, &rejected
	}
	// Some clients send JSON with a byte order mark or in UTF-16.
	text, err := textfile.Decode(body)
	var values map[string]json.RawMessage
	if err == nil {
		values, err = parseObject(text)
	}
	if duplicate, ok := errors.AsType[duplicateError](err); ok && len(duplicate.path) > 1 {
		return nil, nil, invalidField(duplicate.path[0], "has a "+err.Error())
	}
	if err != nil {
		rejected := httpserver.BodyMalformed.Detail(err.Error())
		return nil, nil, &rejected
	}
	maps.DeleteFunc(values, isNull)
	hash := sha256.Sum256(body)
	return hash[:], &fields{values: values}, nil
}

// checkNoFields accepts only an empty body, or an object without fields.
func checkNoFields(w http.ResponseWriter, r *http.Request) *httpserver.Problem {
	body := bufio.NewReader(r.Body)
	if _, err := body.Peek(1); errors.Is(err, io.EOF) {
		return nil
	}
	r.Body = io.NopCloser(body)
	_, given, rejected := readObject(w, r)
	if rejected != nil {
		return rejected
	}
	given.rejectRest()
	return given.rejected()
}

// isNull reports whether a JSON member is null. Such a member counts as absent, because many serializers write an unset
// field as null.
func isNull(_ string, value json.RawMessage) bool { return string(value) == "null" }

type need bool

const (
	required need = true
	optional need = false
)

// fields consumes the members of a request's object and remembers the first invalid one.
type fields struct {
	values map[string]json.RawMessage
	first  *httpserver.Problem
}

func (f *fields) reject(name, wrong string) {
	if f.first == nil {
		f.first = invalidField(name, wrong)
	}
}

func (f *fields) take(name string, need need) (json.RawMessage, bool) {
	value, ok := f.values[name]
	delete(f.values, name)
	if !ok && need == required {
		f.reject(name, "is missing or null")
	}
	return value, ok
}

func (f *fields) text(name string, need need) string { return f.longText(name, need, maxText) }

// longText is text with a limit of its own, in characters.
func (f *fields) longText(name string, need need, limit int) string {
	value, ok := f.take(name, need)
	if !ok {
		return ""
	}
	text, ok := stringOf(value)
	if !ok {
		f.reject(name, "must be a string")
		return ""
	}
	if len([]rune(text)) > limit {
		f.reject(name, fmt.Sprintf("must have at most %d characters", limit))
	}
	if text == "" && need == required {
		f.reject(name, "must not be empty")
	}
	if !storable(text) {
		f.reject(name, "must not contain the character U+0000")
	}
	return text
}

// flag reads an optional boolean.
func (f *fields) flag(name string) (set bool) {
	if value, ok := f.take(name, optional); ok && json.Unmarshal(value, &set) != nil {
		f.reject(name, "must be true or false")
	}
	return set
}

// storable reports whether PostgreSQL can store the text, which must not contain U+0000.
func storable(text string) bool { return !strings.Contains(text, "\x00") }

// id reads an ID, which must be usable at providers and in URL paths.
func (f *fields) id(name string, need need) string {
	id := f.text(name, need)
	if id != "" && !httpserver.IsID(id) {
		f.reject(name, "must have 1 to 64 printable ASCII characters")
	} else if id == "." || id == ".." {
		f.reject(name, "must not be . or .., which no URL can name")
	}
	return id
}

// maxAmount is the largest amount, in minor units, that a JSON parser with double-precision numbers reads exactly (RFC 8259,
// section 6).
const maxAmount = 1<<53 - 1

// amount reads minor units of a currency.
func (f *fields) amount() int64 {
	var amount int64
	value, ok := f.take("amount", required)
	if ok && json.Unmarshal(value, &amount) != nil {
		f.reject("amount", "must be an integer: minor units of the currency")
	}
	if amount <= 0 {
		f.reject("amount", "must be above 0: minor units of the currency")
	}
	if amount > maxAmount {
		f.reject("amount", "must be at most 9007199254740991: minor units of the currency")
	}
	return amount
}

func (f *fields) money() money.Money {
	m := money.Money{Amount: f.amount(), Currency: strings.Map(upperASCII, f.text("currency", required))}
	if _, err := money.Exponent(m.Currency); err != nil {
		f.reject("currency", "must be an ISO 4217 code, such as USD or usd")
	}
	return m
}

// upperASCII converts only ASCII letters to upper case. strings.ToUpper would turn some non-ASCII letters into ASCII
// ones.
func upperASCII(r rune) rune {
	if r >= 'a' && r <= 'z' {
		return r - 'a' + 'A'
	}
	return r
}

// futureTime reads an optional time, which must be in the future.
func (f *fields) futureTime(name string) time.Time {
	value, ok := f.take(name, optional)
	if !ok || string(value) == `""` {
		return time.Time{}
	}
	at := parseTime(value)
	if !at.After(clock.Now()) {
		f.reject(name, "must be a time in the future, such as 2027-01-02T15:04:05+08:00 or seconds since 1970")
	}
	return at
}

// maxUnixTime is the end of the year 9999. A timestamp that was sent in milliseconds by mistake exceeds it and is
// rejected.
const maxUnixTime = 253402300799

// parseTime reads RFC 3339, or seconds since 1970 as Jackson 2 writes them. It returns the zero time for anything else.
func parseTime(value json.RawMessage) time.Time {
	if text, ok := stringOf(value); ok {
		at, _ := time.Parse(time.RFC3339, text)
		return at
	}
	var seconds float64
	if json.Unmarshal(value, &seconds) != nil || seconds < 0 || seconds > maxUnixTime {
		return time.Time{}
	}
	return time.UnixMilli(int64(math.Round(seconds * 1000)))
}

// options reads the provider's own parameters. The provider's adapter checks their names and values.
func (f *fields) options() psp.Options {
	value, ok := f.take(psp.OptionsField, optional)
	if !ok {
		return nil
	}
	options, err := psp.ParseOptions(value)
	if err != nil {
		f.reject(psp.OptionsField, err.Error())
	}
	return options
}

// rest returns the unread members. They are the provider's own fields and must be strings. An empty string counts as
// absent, so that a client can use one request class for all providers.
//
// mistyped names the first member that is not a string. The caller rejects it, once it knows whether the field exists.
func (f *fields) rest() (others map[string]string, mistyped string) {
	others = make(map[string]string, len(f.values))
	for _, name := range slices.Sorted(maps.Keys(f.values)) {
		if _, isText := stringOf(f.values[name]); !isText && name != "" {
			mistyped = cmp.Or(mistyped, name)
		} else if text := f.text(name, optional); text != "" {
			others[name] = text
		}
	}
	return others, mistyped
}

// rejectRest rejects the unread members as unknown fields.
func (f *fields) rejectRest() {
	for _, name := range slices.Sorted(maps.Keys(f.values)) {
		f.reject(name, "is not a field of this call")
	}
}

func (f *fields) rejected() *httpserver.Problem { return f.first }

func invalidField(name, wrong string) *httpserver.Problem {
	p := fieldInvalid.Detail(name + " " + wrong + ".")
	p.Field = name
	return &p
}

func writeJSON(w http.ResponseWriter, payload any) { writeJSONStatus(w, http.StatusOK, payload) }

func writeJSONStatus(w http.ResponseWriter, status int, payload any) {
	body, err := json.Marshal(payload)
	if err != nil {
		httpserver.WriteProblem(w, httpserver.InternalError.Problem())
		return
	}
	w.Header().Set("Content-Type", jsonType)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(body)
}

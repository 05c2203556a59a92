package guard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	maxDepth = 200
	// maxDigits is how many significant digits every IEEE double keeps.
	maxDigits = 15
	// leastNormal is the smallest positive number with full precision.
	leastNormal = 0x1p-1022
)

// canonicalize returns a body as canonical JSON (RFC 8785). It returns nil if the body is not JSON, or if parsers
// could read it differently (RFC 7493). For example, parsers round very long numbers, so two different amounts could
// get the same canonical form.
func canonicalize(body []byte) []byte {
	if form, isExact := normalize(body); isExact {
		return form
	}
	return nil
}

// normalize works like canonicalize, but accepts a number that parsers may round. It keeps such a number as written,
// and sets isExact to false.
func normalize(body []byte) (form []byte, isExact bool) {
	if !json.Valid(body) {
		return nil, false
	}
	r := jsonReader{Decoder: json.NewDecoder(bytes.NewReader(body)), isExact: true}
	r.UseNumber()
	value, ok := r.readValue(0)
	if !ok {
		return nil, false
	}
	return appendValue(make([]byte, 0, len(body)), value), r.isExact
}

type jsonReader struct {
	*json.Decoder
	isExact bool
}

func (r *jsonReader) readValue(depth int) (value any, ok bool) {
	token, err := r.Token()
	if err != nil || depth > maxDepth {
		return nil, false
	}
	switch token := token.(type) {
	case json.Delim:
		if token == '[' {
			value, ok = r.readArray(depth + 1)
		} else {
			value, ok = r.readObject(depth + 1)
		}
		_, err = r.Token()
		return value, ok && err == nil
	case json.Number:
		if number, isExact := readNumber(token); isExact {
			return number, true
		}
		r.isExact = false
	case string: // The decoder replaces invalid UTF-8 and unpaired surrogates.
		r.isExact = r.isExact && !strings.ContainsRune(token, utf8.RuneError)
	}
	return token, true
}

func (r *jsonReader) readArray(depth int) (values []any, ok bool) {
	for r.More() {
		value, ok := r.readValue(depth)
		if !ok {
			return nil, false
		}
		values = append(values, value)
	}
	return values, true
}

func (r *jsonReader) readObject(depth int) (members map[string]any, ok bool) {
	members = map[string]any{}
	for r.More() {
		token, ok := r.readValue(depth)
		name, _ := token.(string)
		if _, isRepeated := members[name]; isRepeated || !ok {
			return nil, false
		}
		if members[name], ok = r.readValue(depth); !ok {
			return nil, false
		}
	}
	return members, true
}

func readNumber(number json.Number) (value float64, isExact bool) {
	mantissa, _, _ := strings.Cut(strings.ToLower(string(number)), "e")
	digits := strings.TrimLeft(strings.Replace(mantissa, ".", "", 1), "-0")
	if digits == "" {
		return 0, true // also for -0
	}
	value, err := number.Float64()
	return value, err == nil && len(digits) <= maxDigits && math.Abs(value) >= leastNormal
}

func appendValue(text []byte, value any) []byte {
	switch value := value.(type) {
	case string:
		return appendString(text, value)
	case []any:
		text = append(text, '[')
		for _, element := range value {
			text = append(appendValue(text, element), ',')
		}
		return append(bytes.TrimSuffix(text, []byte{','}), ']')
	case map[string]any:
		text = append(text, '{')
		for _, name := range slices.SortedFunc(maps.Keys(value), compareUTF16) {
			text = append(appendValue(append(appendString(text, name), ':'), value[name]), ',')
		}
		return append(bytes.TrimSuffix(text, []byte{','}), '}')
	}
	encoded, _ := json.Marshal(value) // This formats a finite number as ECMAScript does.
	return append(text, encoded...)
}

// compareUTF16 orders strings by their UTF-16 code units.
func compareUTF16(a, b string) int {
	for a != "" && b != "" {
		x, size := utf8.DecodeRuneInString(a)
		if y, _ := utf8.DecodeRuneInString(b); x != y {
			return slices.Compare(utf16.AppendRune(nil, x), utf16.AppendRune(nil, y))
		}
		a, b = a[size:], b[size:]
	}
	return len(a) - len(b)
}

// appendString appends a JSON string. It escapes only the characters that RFC 8785 escapes, and keeps every other byte.
func appendString(text []byte, value string) []byte {
	text = append(text, '"')
	for _, character := range []byte(value) {
		switch {
		case strings.IndexByte("\"\\\b\t\n\f\r", character) >= 0:
			text = append(text, strconv.Quote(string(rune(character)))[1:3]...)
		case character < ' ':
			text = fmt.Appendf(text, `\u%04x`, character)
		default:
			text = append(text, character)
		}
	}
	return append(text, '"')
}

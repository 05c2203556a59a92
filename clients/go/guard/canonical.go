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

// canonicalize returns the RFC 8785 form of a body. It returns nil unless the body is JSON that
// all parsers read alike (RFC 7493), because otherwise two amounts could share one form.
func canonicalize(body []byte) []byte {
	if !json.Valid(body) {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	value, isExact := readValue(decoder, 0)
	if !isExact {
		return nil
	}
	return appendValue(make([]byte, 0, len(body)), value)
}

func readValue(decoder *json.Decoder, depth int) (value any, isExact bool) {
	token, err := decoder.Token()
	if err != nil || depth > maxDepth {
		return nil, false
	}
	switch token := token.(type) {
	case json.Delim:
		if token == '[' {
			value, isExact = readArray(decoder, depth+1)
		} else {
			value, isExact = readObject(decoder, depth+1)
		}
		_, err = decoder.Token()
		return value, isExact && err == nil
	case json.Number:
		return readNumber(token)
	case string: // The decoder replaces invalid UTF-8 and unpaired surrogates.
		return token, !strings.ContainsRune(token, utf8.RuneError)
	}
	return token, true
}

func readArray(decoder *json.Decoder, depth int) (values []any, isExact bool) {
	for decoder.More() {
		value, isExact := readValue(decoder, depth)
		if !isExact {
			return nil, false
		}
		values = append(values, value)
	}
	return values, true
}

func readObject(decoder *json.Decoder, depth int) (members map[string]any, isExact bool) {
	members = map[string]any{}
	for decoder.More() {
		token, isExact := readValue(decoder, depth)
		name, _ := token.(string)
		if _, isRepeated := members[name]; isRepeated || !isExact {
			return nil, false
		}
		if members[name], isExact = readValue(decoder, depth); !isExact {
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

// appendString escapes only what RFC 8785 does, and keeps every other byte.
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

package proxy

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"strings"
	"unicode/utf8"
)

// errNotExact means that two JSON parsers may read different values from a text.
var errNotExact = errors.New("ambiguous JSON: a name is there twice, or a number has too many digits")

const (
	// maxDepth bounds how deep arrays and objects may nest.
	maxDepth = 200
	// maxDigits is how many significant digits every IEEE double keeps.
	maxDigits = 15
	// leastNormal is the smallest positive number with full precision.
	leastNormal = 0x1p-1022
)

// parseExactJSON parses JSON, but rejects anything that a parser may round or drop (RFC 7493): duplicate names,
// numbers of more than 15 digits, and invalid UTF-8. Otherwise requests with two different amounts could get the same
// fingerprint.
func parseExactJSON(body []byte) (any, error) {
	if !utf8.Valid(body) {
		return nil, errNotExact
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	value, err := exactValue(decoder, 0)
	if err != nil {
		return nil, err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errNotExact
	}
	return value, nil
}

func exactValue(decoder *json.Decoder, depth int) (any, error) {
	token, err := decoder.Token()
	if err != nil || depth > maxDepth {
		return nil, errNotExact
	}
	switch token := token.(type) {
	case json.Delim:
		if token == '[' {
			return exactArray(decoder, depth)
		}
		return exactObject(decoder, depth)
	case json.Number:
		return parseExactNumber(token)
	case string:
		return token, checkExactText(token)
	default:
		return token, nil
	}
}

func exactArray(decoder *json.Decoder, depth int) (any, error) {
	values := []any{}
	for decoder.More() {
		value, err := exactValue(decoder, depth+1)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, closed(decoder)
}

func exactObject(decoder *json.Decoder, depth int) (any, error) {
	var members []member
	for decoder.More() {
		token, err := decoder.Token()
		name, ok := token.(string)
		if err != nil || !ok {
			return nil, errNotExact
		}
		if err := checkExactText(name); err != nil {
			return nil, err
		}
		value, err := exactValue(decoder, depth+1)
		if err != nil {
			return nil, err
		}
		members = append(members, member{name, value})
	}
	sorted := sortMembers(members)
	if len(sorted) < len(members) {
		return nil, errNotExact
	}
	return sorted, closed(decoder)
}

func closed(decoder *json.Decoder) error {
	if _, err := decoder.Token(); err != nil {
		return errNotExact
	}
	return nil
}

// checkExactText rejects a string in which the decoder replaced an unpaired surrogate.
func checkExactText(text string) error {
	if strings.ContainsRune(text, utf8.RuneError) {
		return errNotExact
	}
	return nil
}

func parseExactNumber(number json.Number) (float64, error) {
	mantissa, _, _ := strings.Cut(strings.ToLower(number.String()), "e")
	digits := strings.TrimLeft(strings.Replace(mantissa, ".", "", 1), "-0")
	if len(digits) > maxDigits {
		return 0, errNotExact
	}
	double, err := number.Float64()
	if err != nil || (digits != "" && math.Abs(double) < leastNormal) {
		return 0, errNotExact
	}
	return double, nil
}

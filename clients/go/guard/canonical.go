package guard

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"math"
	"strconv"
	"strings"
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
	var written bytes.Buffer
	// The decoder replaces invalid Unicode with U+FFFD, so only the encoder can tell whether two names are equal.
	decoder := jsontext.NewDecoder(bytes.NewBuffer(body),
		jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
	encoder := jsontext.NewEncoder(&written)
	isExact = true
	for isWhole := false; !isWhole; isWhole = decoder.StackDepth() == 0 {
		depth := decoder.StackDepth()
		token, err := decoder.ReadToken()
		if err != nil || min(depth, decoder.StackDepth()) > maxDepth {
			return nil, false
		}
		token, isKept := normalizeToken(token)
		if encoder.WriteToken(token) != nil {
			return nil, false
		}
		isExact = isExact && isKept
	}
	if _, err := decoder.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, false
	}
	value := jsontext.Value(written.Bytes())
	if value.Format(jsontext.ReorderRawObjects(true), jsontext.AllowDuplicateNames(true)) != nil {
		return nil, false
	}
	return value, isExact
}

// normalizeToken returns the canonical spelling of a token, and whether every parser reads the token alike.
func normalizeToken(token jsontext.Token) (_ jsontext.Token, isExact bool) {
	switch token.Kind() {
	case jsontext.KindString:
		text := token.String()
		return jsontext.String(text), !strings.ContainsRune(text, utf8.RuneError)
	case jsontext.KindNumber:
		if number, isExact := readNumber(token.String()); isExact {
			return jsontext.Float(number), true
		}
		return token, false
	default:
		return token, true
	}
}

func readNumber(number string) (value float64, isExact bool) {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	digits := strings.TrimLeft(strings.Replace(mantissa, ".", "", 1), "-0")
	if digits == "" {
		return 0, true // also for -0
	}
	value, err := strconv.ParseFloat(number, 64)
	return value, err == nil && len(digits) <= maxDigits && math.Abs(value) >= leastNormal
}

package proxy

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

// lenient accepts what JSON's grammar allows, but parsers read differently: repeated names and unpaired surrogates.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// isJSON reports whether a body is JSON in UTF-8. In another encoding, a string could end elsewhere.
func isJSON(body []byte) bool {
	return utf8.Valid(body) && checkTokens(body, func(jsontext.Token) bool { return true }, lenient...)
}

// isExact reports whether a text is JSON of which no parser would round or drop a part (RFC 7493). Any other text must
// be compared raw, or requests with two different amounts could get the same fingerprint.
func isExact(text []byte) bool {
	return checkTokens(text, func(token jsontext.Token) bool {
		switch token.Kind() {
		case jsontext.KindString:
			return isExactText(token.String())
		case jsontext.KindNumber:
			return isExactNumber(token.String())
		default:
			return true
		}
	})
}

// checkTokens reports whether a text is one JSON value within maxDepth, and whether each of its tokens is accepted.
func checkTokens(text []byte, accepts func(jsontext.Token) bool, options ...jsontext.Options) bool {
	in := jsontext.NewDecoder(bytes.NewBuffer(text), options...)
	for {
		before := in.StackDepth()
		token, err := in.ReadToken()
		if err != nil || min(before, in.StackDepth()) > maxDepth || !accepts(token) {
			return false
		}
		if in.StackDepth() == 0 {
			_, err := in.ReadToken()
			return errors.Is(err, io.EOF)
		}
	}
}

// isExactText is false for a string with the character that parsers put in place of an unpaired surrogate.
func isExactText(text string) bool { return !strings.ContainsRune(text, utf8.RuneError) }

func isExactNumber(number string) bool {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	digits := strings.TrimLeft(strings.Replace(mantissa, ".", "", 1), "-0")
	double, err := strconv.ParseFloat(number, 64)
	return err == nil && len(digits) <= maxDigits && (digits == "" || math.Abs(double) >= leastNormal)
}

// sentJSON is a part of a body for which isJSON holds.
type sentJSON []byte

// JSONLookup implements jsonpointer.JSONPointable. It returns errNotExact if parsers may find different values.
func (v sentJSON) JSONLookup(wanted string) (any, error) {
	in := jsontext.NewDecoder(bytes.NewBuffer(v), lenient...)
	kind := in.PeekKind()
	if kind != '{' && kind != '[' && !isExact(v) {
		return nil, errNotExact
	}
	_, _ = in.ReadToken() // No read of valid JSON fails.
	index, notIndex := strconv.Atoi(wanted)
	var found sentJSON
	for i := 0; in.StackDepth() > 0 && in.PeekKind() != '}' && in.PeekKind() != ']'; i++ {
		matches := notIndex == nil && i == index
		if kind == '{' {
			token, _ := in.ReadToken()
			name := token.String()
			if matches = name == wanted; matches && found != nil || !isExactText(name) {
				return nil, errNotExact
			}
		}
		if value, _ := in.ReadValue(); matches {
			found = bytes.Clone(value)
		}
	}
	if found == nil {
		return nil, errNoField
	}
	return found, nil
}

package httpserver

import (
	"net/http"
	"regexp"
	"strings"
)

const maxKeyLength = 255

// KeyParameters is the grammar of a structured item's parameters (RFC 9651, section 3.1.2).
const KeyParameters = `(?:; *[a-z*][a-z0-9_.*-]*(?:=(?:-?[0-9]{1,12}\.[0-9]{1,3}|@?-?[0-9]{1,15}|` +
	`"(?:[ !#-\[\]-~]|\\["\\])*"|[A-Za-z*][!#$%&'*+.^_\x60|~0-9A-Za-z:/-]*|:[A-Za-z0-9+/=]*:|\?[01]|%"(?:[ !#$&-~]|%[0-9a-f]{2})*"))?)*`

var keyParameters = regexp.MustCompile(`^` + KeyParameters + `$`)

// Key reads the Idempotency-Key header: a bare value, or the quoted
// string of draft-ietf-httpapi-idempotency-key-header (RFC 9651, section
// 3.3.3). "abc" and abc are the same key.
func Key(header http.Header) (string, *Problem) {
	values := header.Values("Idempotency-Key")
	if len(values) != 1 {
		refused := KeyMissing.Problem()
		if len(values) > 1 {
			refused = KeyRepeated.Problem()
		}
		return "", &refused
	}
	key, ok := values[0], true
	if strings.HasPrefix(key, `"`) {
		key, ok = unquote(key)
	}
	if !ok || key == "" || len(key) > maxKeyLength || !Printable(key) {
		refused := KeyInvalid.Problem()
		return "", &refused
	}
	return key, nil
}

// unquote reads a structured-field string: only \" and \\ are escapes, and
// only parameters may follow the closing quote. They are ignored.
func unquote(quoted string) (string, bool) {
	var key strings.Builder
	for i := 1; i < len(quoted); i++ {
		switch c := quoted[i]; c {
		case '"':
			rest := quoted[i+1:]
			return key.String(), len(rest) <= maxKeyLength && keyParameters.MatchString(rest)
		case '\\':
			i++
			if i == len(quoted) || (quoted[i] != '"' && quoted[i] != '\\') {
				return "", false
			}
			key.WriteByte(quoted[i])
		default:
			key.WriteByte(c)
		}
	}
	return "", false
}

// Printable reports whether text is printable ASCII.
func Printable(text string) bool {
	for i := range len(text) {
		if text[i] < 0x20 || text[i] > 0x7e {
			return false
		}
	}
	return true
}

// IsID reports whether text can be the ID of an order, charge or refund. 64 is the length of the providers'
// out_trade_no. Other text needs no lookup, and PostgreSQL would reject some of it.
func IsID(text string) bool { return text != "" && len(text) <= 64 && Printable(text) }

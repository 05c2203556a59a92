package guard

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// Scope combines several parts, such as a tenant and a user, into one scope. It returns a single part as text, and
// several parts as a JSON array. If any part is nil or "", it returns "", which makes the guard reject the request.
//
// Each part must be a string, an integer or a fmt.Stringer such as a UUID. Pointers to these types work too. Scope
// panics for any other type.
func Scope(parts ...any) string {
	texts := make([]string, len(parts))
	for i, part := range parts {
		if texts[i] = formatPart(reflect.ValueOf(part)); texts[i] == "" {
			return ""
		}
	}
	if len(texts) <= 1 {
		return strings.Join(texts, "")
	}
	scope := []byte{'['}
	for _, text := range texts {
		scope = append(appendString(scope, text), ',')
	}
	scope[len(scope)-1] = ']'
	return string(scope)
}

func hasSeveralParts(scope string) bool { return strings.HasPrefix(scope, `["`) }

// formatPart formats one part of a scope. For a type based on a string or an integer, it ignores any String method,
// because that method may return the same text for different IDs.
func formatPart(part reflect.Value) string {
	isPointer := part.Kind() == reflect.Pointer
	if !part.IsValid() || isPointer && part.IsNil() {
		return ""
	}
	switch value := reflect.Indirect(part); {
	case value.Kind() == reflect.String:
		return value.String()
	case value.CanInt():
		return strconv.FormatInt(value.Int(), 10)
	case value.CanUint():
		return strconv.FormatUint(value.Uint(), 10)
	}
	if stringer, ok := part.Interface().(fmt.Stringer); ok {
		return stringer.String()
	}
	panic(fmt.Sprintf("payonce: a part of a scope must be a string, an integer or a fmt.Stringer, not %s", part.Type()))
}

// appendString appends a JSON string. It escapes only the characters that RFC 8785 escapes. Unlike jsontext, it keeps
// invalid UTF-8, so that two callers never get the same scope.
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

package guard

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// bytesMark is the prefix of a stored header value that is encoded byte by byte, usually because it is not valid
// UTF-8. Each byte becomes the character with the same number: 0xE9 becomes U+00E9. A stored value without the prefix
// is plain UTF-8. The prefix is a Unicode noncharacter, so ordinary text does not contain it.
const bytesMark = "\uFDD0"

// encodeHeaderValue converts a header's bytes to text that PostgreSQL can store in JSON.
func encodeHeaderValue(value string) string {
	value = strings.ReplaceAll(value, "\x00", "")
	if utf8.ValidString(value) && !strings.HasPrefix(value, bytesMark) {
		return value
	}
	text := []byte(bytesMark)
	for i := range len(value) {
		text = utf8.AppendRune(text, rune(value[i]))
	}
	return string(text)
}

func decodeHeaderValue(stored string) string {
	text, isMarked := strings.CutPrefix(stored, bytesMark)
	if !isMarked {
		return stored
	}
	value := make([]byte, 0, len(text))
	for _, character := range text {
		if character < 0 || character > unicode.MaxLatin1 {
			return stored
		}
		value = append(value, byte(character))
	}
	return string(value)
}

// firstCookie captures the first of several Set-Cookie values that were joined with ", ". That cookie ends where the
// next one's "name=" begins. A quoted value is skipped whole, because net/http allows ", " inside quotes.
var firstCookie = regexp.MustCompile(`(?s)^((?:[^=;]*="[^";]*")?.*?)(?:, [^ ;,=]+=|$)`)

func isCookie(header string) bool { return strings.EqualFold(header, "Set-Cookie") }

// splitCookies separates Set-Cookie values that were joined with ", ". It does not split at the ", " inside an Expires
// date.
func splitCookies(joined string) (cookies []string) {
	for joined != "" {
		cookie := firstCookie.FindStringSubmatch(joined)[1]
		cookies = append(cookies, cookie)
		joined = strings.TrimPrefix(joined[len(cookie):], ", ")
	}
	return cookies
}

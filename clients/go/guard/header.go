package guard

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// bytesMark is the prefix of a stored header value in which each character stands for one byte. A value without the
// prefix is UTF-8, as earlier versions stored it. The prefix is a Unicode noncharacter, which no ordinary text
// contains.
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

// firstCookie matches the first cookie in a joined Set-Cookie value, and the name of the cookie after it. It skips over
// a quoted cookie value, because net/http allows ", " inside quotes.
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

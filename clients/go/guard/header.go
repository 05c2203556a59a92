package guard

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// bytesMark starts a stored header value that has one character for each byte. Any other stored value is
// UTF-8, as in the keys of earlier versions. The mark is a noncharacter, which no ordinary text contains.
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

// firstCookie matches a cookie and the name of the next. It skips a quoted value, in which net/http allows ", ".
var firstCookie = regexp.MustCompile(`(?s)^((?:[^=;]*="[^";]*")?.*?)(?:, [^ ;,=]+=|$)`)

func isCookie(header string) bool { return strings.EqualFold(header, "Set-Cookie") }

// splitCookies separates values of Set-Cookie that were joined with ", ", which also occurs in dates.
func splitCookies(joined string) (cookies []string) {
	for joined != "" {
		cookie := firstCookie.FindStringSubmatch(joined)[1]
		cookies = append(cookies, cookie)
		joined = strings.TrimPrefix(joined[len(cookie):], ", ")
	}
	return cookies
}

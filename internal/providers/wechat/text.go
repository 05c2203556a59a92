package wechat

import (
	"strings"
	"unicode/utf8"
)

// fitText makes a text acceptable to API v3. It removes the characters that take four bytes in UTF-8, such as most
// emoji. It then truncates the text to maxBytes, at a character boundary.
func fitText(original string, maxBytes int) string {
	var fitted strings.Builder
	removed := false
	for _, r := range original {
		// A joiner or variation selector that follows a removed emoji is part of it, so it is removed too.
		removed = utf8.RuneLen(r) == utf8.UTFMax || (removed && (r == '\u200d' || r == '\ufe0f'))
		if removed {
			continue
		}
		if fitted.Len()+utf8.RuneLen(r) > maxBytes {
			break
		}
		fitted.WriteRune(r)
	}
	if strings.TrimSpace(fitted.String()) == "" {
		return ""
	}
	return fitted.String()
}

package wechat

import (
	"strings"
	"unicode/utf8"
)

// fitText removes what API v3 does not allow in a text, which is every character of
// four bytes in UTF-8 (most emoji), and cuts the rest to maxBytes between characters.
func fitText(original string, maxBytes int) string {
	var fitted strings.Builder
	removed := false
	for _, r := range original {
		// A joiner or variation selector belongs to the emoji before it.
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

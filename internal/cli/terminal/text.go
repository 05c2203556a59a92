// Package terminal measures, wraps, colours and aligns the text that commands print.
package terminal

import (
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/term"
	"golang.org/x/text/width"
)

// narrowestText is the fewest columns into which text is wrapped.
const narrowestText = 24

// MeasureWidth returns the number of columns, or 0 if the output is not a terminal.
func MeasureWidth(out io.Writer) int {
	if file, ok := out.(*os.File); ok {
		if columns, _, err := term.GetSize(int(file.Fd())); err == nil {
			return columns
		}
	}
	return 0
}

// MeasureText counts the columns that text takes. A Chinese character takes two, and a colour none.
func MeasureText(text string) (columns int) {
	for _, r := range colourCode.ReplaceAllString(text, "") {
		columns++
		if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
			columns++
		}
	}
	return columns
}

// WrapText breaks text that starts at the column indent, and indents the further lines. It breaks at spaces, so that
// IDs can still be copied, and between Chinese characters if a word fits no line. With 0 columns, it changes nothing.
func WrapText(text string, indent, columns int) string {
	if columns == 0 {
		return text
	}
	var out strings.Builder
	used, room := 0, max(columns-indent, narrowestText)
	for i, word := range strings.Split(text, " ") {
		for j, part := range splitWord(word, room) {
			size, gap := MeasureText(part), ""
			if i > 0 && j == 0 {
				gap = " "
			}
			if i+j > 0 && used+len(gap)+size > room {
				out.WriteString("\n" + strings.Repeat(" ", indent))
				used, gap = 0, ""
			}
			out.WriteString(gap + part)
			used += len(gap) + size
		}
	}
	return out.String()
}

// splitWord cuts a word that is wider than room between its Chinese characters, because Chinese has no spaces.
func splitWord(word string, room int) []string {
	if MeasureText(word) <= room {
		return []string{word}
	}
	var parts []string
	start, followsHan := 0, false
	for i, r := range word {
		isHan := unicode.Is(unicode.Han, r)
		if isHan && followsHan {
			parts, start = append(parts, word[start:i]), i
		}
		followsHan = isHan
	}
	return append(parts, word[start:])
}

// FitLines wraps each line that is wider than the terminal, and indents its continuation. It changes nothing if the
// output is not a terminal.
func FitLines(out io.Writer, text string) string {
	lines, columns := strings.Split(text, "\n"), MeasureWidth(out)
	for i, line := range lines {
		if MeasureText(line) > columns {
			words := strings.TrimLeft(line, " ")
			indent := len(line) - len(words)
			lines[i] = line[:indent] + WrapText(words, max(indent, 2), columns)
		}
	}
	return strings.Join(lines, "\n")
}

// Sanitize quotes untrusted text that is not safe to print on a terminal.
func Sanitize(text string) string {
	for _, r := range text {
		if !unicode.IsPrint(r) {
			return strconv.Quote(text)
		}
	}
	return text
}

package statements

import (
	"archive/zip"
	"bufio"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// document streams one XML file of a workbook's ZIP archive, in bounded memory.
type document struct {
	io.Closer
	input   *bufio.Reader
	decoder *xml.Decoder
	// tokenSize counts the bytes of the current token, so that ReadByte can reject one that exceeds maxToken.
	tokenSize int
	// depth counts the open elements, so that a file that ends early is noticed.
	depth int
}

func openDocument(member *zip.File) (*document, error) {
	content, err := member.Open()
	if err != nil {
		return nil, errWorkbook
	}
	d := &document{Closer: content, input: bufio.NewReader(content)}
	d.decoder = xml.NewDecoder(d)
	return d, nil
}

// Read implements io.Reader. The decoder uses only ReadByte.
func (d *document) Read(into []byte) (int, error) { return d.input.Read(into) }

// ReadByte implements io.ByteReader.
func (d *document) ReadByte() (byte, error) {
	if d.tokenSize++; d.tokenSize > maxToken {
		return 0, errWorkbook
	}
	return d.input.ReadByte()
}

// next returns the next XML token, or io.EOF after the last one. It uses RawToken, which does not remember the open
// elements, so a deeply nested file takes no extra memory.
func (d *document) next() (xml.Token, error) {
	d.tokenSize = 0
	token, err := d.decoder.RawToken()
	switch token.(type) {
	case xml.StartElement:
		d.depth++
	case xml.EndElement:
		d.depth--
	}
	if err != nil && (d.depth != 0 || !errors.Is(err, io.EOF)) {
		return nil, errWorkbook
	}
	return token, err
}

// nextElement skips to the next start tag.
func (d *document) nextElement() (xml.StartElement, error) {
	for {
		token, err := d.next()
		if element, ok := token.(xml.StartElement); ok || err != nil {
			return element, err
		}
	}
}

// readText returns the value of a cell or a shared string. It reads up to the end tag with the given name, and omits
// formulas and phonetic guides.
func (d *document) readText(name string) (string, error) {
	var text []byte
	var inValue, inGuide bool
	for len(text) <= maxToken {
		token, err := d.next()
		if err != nil {
			break
		}
		switch token := token.(type) {
		case xml.StartElement:
			inValue, inGuide = token.Name.Local == "t" || token.Name.Local == "v", inGuide || token.Name.Local == "rPh"
		case xml.CharData:
			if inValue && !inGuide {
				text = append(text, token...)
			}
		case xml.EndElement:
			if token.Name.Local == name {
				return unescape(string(text)), nil
			}
			inValue, inGuide = false, inGuide && token.Name.Local != "rPh"
		}
	}
	return "", errWorkbook
}

func forEachElement(member *zip.File, each func(xml.StartElement) error) error {
	d, err := openDocument(member)
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }()
	for err == nil {
		var element xml.StartElement
		if element, err = d.nextElement(); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			err = each(element)
		}
	}
	return err
}

func attribute(element xml.StartElement, name string) string {
	for _, a := range element.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

var escaped = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

// unescape restores the control characters that a workbook writes as escapes, such as _x0009_ for a tab.
func unescape(text string) string {
	if !strings.Contains(text, "_x") {
		return text
	}
	return escaped.ReplaceAllStringFunc(text, func(code string) string {
		character, _ := strconv.Unquote(`"\u` + code[2:6] + `"`) // half of a surrogate pair is dropped
		return character
	})
}

package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"
)

// parseObject splits a JSON object into its members. It rejects duplicate members, because two amounts would be ambiguous.
func parseObject(body []byte) (map[string]json.RawMessage, error) {
	switch {
	case !utf8.Valid(body):
		return nil, errors.New("the body is not UTF-8")
	case !bytes.HasPrefix(bytes.TrimLeft(body, " \t\r\n"), []byte("{")):
		return nil, errors.New("the body is not a JSON object")
	case json.Valid(body):
		return splitMembers(body)
	}
	var first json.RawMessage
	if json.NewDecoder(bytes.NewReader(body)).Decode(&first) == nil {
		return nil, errors.New("unexpected data after the JSON object")
	}
	return nil, errors.New("the body is not valid JSON")
}

// splitMembers splits a valid JSON object at its top-level colons and commas. It makes a single pass because it runs for
// every request.
func splitMembers(object []byte) (map[string]json.RawMessage, error) {
	values := map[string]json.RawMessage{}
	var name string
	depth, quoted, from := 0, false, 0
	for i := 0; i < len(object); i++ {
		switch c := object[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case depth == 1 && c == ':':
			name, _ = stringOf(object[from:i])
			if _, twice := values[name]; twice {
				return nil, fmt.Errorf("duplicate field %.64q", name)
			}
			values[name], from = nil, i+1
		case depth == 1 && (c == ',' || c == '}'):
			if len(values) > 0 {
				values[name] = bytes.TrimSpace(object[from:i])
			}
			from = i + 1
		case c == '{', c == '[':
			depth++
			if depth == 1 {
				from = i + 1
			}
		case c == '}', c == ']':
			depth--
		}
	}
	return values, nil
}

// stringOf decodes a valid JSON value if it is a string.
func stringOf(value []byte) (text string, ok bool) {
	value = bytes.TrimSpace(value)
	if !bytes.HasPrefix(value, []byte(`"`)) {
		return "", false
	}
	if !bytes.Contains(value, []byte(`\`)) {
		return string(value[1 : len(value)-1]), true
	}
	return text, json.Unmarshal(value, &text) == nil
}

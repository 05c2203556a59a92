package api

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"
)

// duplicateError has the path to a name that an object repeats.
type duplicateError struct{ path []string }

func (e duplicateError) Error() string {
	return fmt.Sprintf("duplicate field %.64q", e.path[len(e.path)-1])
}

// parseObject splits a JSON object into its members. It rejects a repeated name, because two amounts would be
// ambiguous. It accepts an unpaired surrogate, which JavaScript leaves when it cuts a text inside an emoji.
func parseObject(body []byte) (members map[string]json.RawMessage, err error) {
	if !utf8.Valid(body) {
		return nil, errors.New("the body is not UTF-8")
	}
	err = jsonv2.Unmarshal(body, &members, jsontext.AllowInvalidUTF8(true))
	syntax, isInvalid := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case isInvalid && errors.Is(err, jsontext.ErrDuplicateName):
		return nil, duplicateError{slices.Collect(syntax.JSONPointer.Tokens())}
	case isInvalid:
		return nil, fmt.Errorf("the body is not valid JSON after byte %d", syntax.ByteOffset)
	case err != nil || members == nil:
		return nil, errors.New("the body is not a JSON object")
	}
	return members, nil
}

// stringOf decodes a valid JSON value if it is a string. An unpaired surrogate becomes U+FFFD.
func stringOf(value []byte) (text string, ok bool) {
	if jsontext.Value(value).Kind() != jsontext.KindString {
		return "", false
	}
	unquoted, _ := jsontext.AppendUnquote(nil, value)
	return string(unquoted), true
}

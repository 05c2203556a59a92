package guard

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"
)

var (
	jsonMarshaler  = reflect.TypeFor[json.Marshaler]()
	textMarshaler  = reflect.TypeFor[encoding.TextMarshaler]()
	errInvalidText = errors.New("a text is not valid Unicode; pass binary data as []byte")
)

// encodeArguments returns the arguments of Run as canonical JSON (RFC 8785). Unlike in that RFC, a long number keeps
// all its digits. It returns an error if encoding/json would drop or change a value, because two jobs with different
// arguments could then look identical.
func encodeArguments(arguments any) (form []byte, err error) {
	defer recoverCodec(&err)
	encoded, err := json.Marshal(arguments)
	if err == nil { // Marshal rejects cycles, so checkKept cannot loop forever.
		err = checkKept(reflect.ValueOf(arguments))
	}
	if err != nil {
		return nil, err
	}
	if form, _ = normalize(encoded); form == nil {
		return nil, fmt.Errorf("an object repeats a name, or more than %d levels are nested", maxDepth)
	}
	// A custom MarshalJSON method may write invalid Unicode, which normalize silently replaces with U+FFFD. Detect
	// that by counting U+FFFD before and after.
	if replaced := []byte("\uFFFD"); bytes.Count(form, replaced) > bytes.Count(encoded, replaced)+bytes.Count(bytes.ToLower(encoded), []byte(`\ufffd`)) {
		return nil, errInvalidText
	}
	return form, nil
}

// checkKept walks a value as encoding/json does, and fails if encoding/json would drop or change any part of it.
func checkKept(value reflect.Value) (err error) {
	switch kind := value.Kind(); {
	case kind == reflect.Invalid:
	case kind == reflect.Pointer || kind == reflect.Interface:
		return checkKept(value.Elem())
	case encodesItself(value):
		return checkNotPromoted(value)
	case kind == reflect.String && !utf8.ValidString(value.String()):
		return errInvalidText
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < value.Len() && err == nil; i++ {
			err = checkKept(value.Index(i))
		}
	case kind == reflect.Map:
		for entry := value.MapRange(); err == nil && entry.Next(); {
			err = cmp.Or(checkKept(entry.Key()), checkKept(entry.Value()))
		}
	case kind == reflect.Struct:
		return checkFields(value, map[string]bool{})
	}
	return err
}

func encodesItself(value reflect.Value) bool {
	if value.CanAddr() {
		value = value.Addr()
	}
	return value.Type().Implements(jsonMarshaler) || value.Type().Implements(textMarshaler)
}

// checkNotPromoted fails for a struct that embeds a field with its own marshaling method. Go may promote that method to
// the struct, and the other fields would then be left out of the JSON.
func checkNotPromoted(value reflect.Value) error {
	if value.Kind() != reflect.Struct || value.NumField() == 1 {
		return nil
	}
	for i := range value.NumField() {
		if field := value.Type().Field(i); field.Anonymous && encodesItself(value.Field(i)) {
			return fmt.Errorf("%s embeds %s, whose encoding leaves the other fields out; give that field a name", value.Type(), field.Type)
		}
	}
	return nil
}

// checkFields checks the fields of a struct and of the structs that it embeds. It collects their JSON names to find
// duplicates, because encoding/json encodes only one field of each name.
func checkFields(value reflect.Value, names map[string]bool) (err error) {
	for i := 0; i < value.NumField() && err == nil; i++ {
		field, inner := value.Type().Field(i), reflect.Indirect(value.Field(i))
		tag := field.Tag.Get("json")
		given, _, _ := strings.Cut(tag, ",")
		switch name := cmp.Or(given, field.Name); {
		case tag == "-" || field.Name == "_" || field.Anonymous && !inner.IsValid():
		case field.Anonymous && given == "" && inner.Kind() == reflect.Struct:
			err = checkFields(inner, names)
		case !field.IsExported() && (!field.Anonymous || inner.Kind() != reflect.Struct):
			err = fmt.Errorf(`the field %s of %s is not exported; export it, or tag it with json:"-"`, field.Name, value.Type())
		case names[name]:
			err = fmt.Errorf("two fields of %s have the name %s", value.Type(), name)
		default:
			names[name], err = true, checkKept(inner)
		}
	}
	return err
}

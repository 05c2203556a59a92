package proxy

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/payonce/payonce/internal/config/units"
)

// checkValues refuses text that was not UTF-8, and empty values. A template's unset variable leaves a value empty, and
// the default in its place could change a scope.
func checkValues(name string, node *yaml.Node) error {
	switch {
	case node.ShortTag() == "!!null":
		return fmt.Errorf("line %d: %s has an empty value: give it one, or delete it", node.Line, name)
	case strings.ContainsRune(node.Value, utf8.RuneError):
		return fmt.Errorf("line %d: the text is not UTF-8: save the file as UTF-8", node.Line)
	}
	for i, child := range node.Content {
		if node.Kind == yaml.MappingNode && i%2 == 1 {
			name = node.Content[i-1].Value
		}
		if err := checkValues(name, child); err != nil {
			return err
		}
	}
	return nil
}

// normalizeSetting checks a node of the routes file against the type that it will be decoded into, so that an error
// can name the setting. It rewrites durations and sizes into the forms that the YAML decoder reads.
// The document must have no cyclic aliases.
func normalizeSetting(name string, node *yaml.Node, target reflect.Type) error {
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	switch {
	case reflect.PointerTo(target).Implements(reflect.TypeFor[yaml.Unmarshaler]()):
		return nil
	case target.Kind() == reflect.Struct && node.Kind == yaml.MappingNode:
		return normalizeFields(node, target)
	case target.Kind() == reflect.Slice && node.Kind == yaml.SequenceNode:
		for _, element := range node.Content {
			if err := normalizeSetting("each of "+name, element, target.Elem()); err != nil {
				return err
			}
		}
		return nil
	case target.Kind() == reflect.Map && node.Kind == yaml.MappingNode:
		return nil
	}
	if err := normalizeValue(node, target); err != nil {
		return fmt.Errorf("line %d: %s %w", node.Line, name, err)
	}
	return nil
}

func normalizeFields(node *yaml.Node, target reflect.Type) error {
	var names []string
	types := map[string]reflect.Type{}
	for _, field := range reflect.VisibleFields(target) {
		if name := field.Tag.Get("yaml"); !field.Anonymous {
			names, types[name] = append(names, name), field.Type
		}
	}
	for i := 0; i < len(node.Content); i += 2 {
		key, value := node.Content[i], node.Content[i+1]
		field, known := types[key.Value]
		switch merges := key.ShortTag() == "!!merge"; {
		case merges && value.Kind == yaml.SequenceNode:
			field = reflect.SliceOf(target)
		case merges:
			field = target
		case !known:
			return fmt.Errorf("line %d: field %s not found; the settings here are %s",
				key.Line, key.Value, strings.Join(names, ", "))
		}
		if err := normalizeSetting(key.Value, value, field); err != nil {
			return err
		}
	}
	return nil
}

func normalizeValue(node *yaml.Node, target reflect.Type) error {
	switch decodes := node.Decode(reflect.New(target).Interface()) == nil; {
	case decodes:
		return nil
	case target == reflect.TypeFor[time.Duration]():
		duration, err := units.ParseDuration(node.Value)
		node.SetString(duration.String())
		return err
	case target.Kind() == reflect.Int64:
		size, err := units.ParseSize(node.Value)
		node.Tag, node.Style, node.Value = "!!int", 0, strconv.FormatInt(size, 10)
		return err
	case target.Kind() == reflect.Bool:
		return errors.New("must be true or false")
	case target == reflect.TypeFor[[]Route]():
		return errors.New("must be a list, such as [{path: /payments}]")
	case target.Kind() == reflect.Slice:
		return fmt.Errorf("must be a list, such as [%s]", node.Value)
	case target.Kind() == reflect.Map:
		return errors.New(`must be a mapping, such as {"500": store}`)
	case target.Kind() == reflect.Struct:
		return errors.New("must be a mapping, such as {guard: required}")
	default:
		return errors.New(`must be text, such as "shop"`)
	}
}

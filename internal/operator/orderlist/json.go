package orderlist

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// jsonStart matches the start of a JSON document, but not a plain list that begins with an ID such as {3F25-04E0} or
// [eu]1001.
var jsonStart = regexp.MustCompile(`^\s*(\{\s*("|'|\}|\w+\s*:|$)|\[[^\]]*(["',\n]|\]\s*$|$))`)

func looksLikeJSON(text string) bool { return jsonStart.MatchString(text) }

// readJSON reads an array, an object that wraps one, or JSON Lines.
func (c *collector) readJSON(text string) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	for n := 1; ; n++ {
		var document any
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return explainJSONError(text, int(decoder.InputOffset()))
		}
		if err := c.readDocument(document, n > 1 || decoder.More(), n); err != nil {
			return err
		}
	}
}

// explainJSONError returns an error with the line number of the syntax error in the JSON document at text[start:].
func explainJSONError(text string, start int) error {
	err := json.Unmarshal([]byte(text[start:]), new(any))
	at := len(text)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		at = min(at, start+max(0, int(syntax.Offset)-1))
	}
	return fmt.Errorf("line %d is not valid JSON (%w): repair it, or write one order ID a line", 1+strings.Count(text[:at], "\n"), err)
}

func (c *collector) readDocument(document any, isOneOfMany bool, n int) error {
	object, isObject := document.(map[string]any)
	if items, isArray := document.([]any); isArray {
		return c.readItems(items)
	}
	if isObject {
		if lists := findLists(object, isOneOfMany); len(lists) > 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(object)), isOrderColumn) {
			return c.readItems(slices.Concat(lists...))
		}
	}
	return c.readItem(document, n)
}

// findLists returns the arrays in a wrapper object, such as {"data": {"orders": […]}}. With onlyOrders, it returns
// only arrays named "orders". The caller sets that for JSON Lines, where an object may be a single order whose arrays
// hold other things, such as tags.
func findLists(object map[string]any, onlyOrders bool) (lists [][]any) {
	for _, name := range slices.Sorted(maps.Keys(object)) {
		switch value := object[name].(type) {
		case []any:
			if len(value) > 0 && (!onlyOrders || name == "orders") {
				lists = append(lists, value)
			}
		case map[string]any:
			lists = append(lists, findLists(value, onlyOrders)...)
		}
	}
	return lists
}

func (c *collector) readItems(items []any) error {
	for i, item := range items {
		if err := c.readItem(item, i+1); err != nil {
			return err
		}
	}
	return nil
}

func (c *collector) readItem(item any, n int) error {
	if !c.addValue(item, true) {
		return fmt.Errorf("item %d is neither an order ID nor an object with an order_id", n)
	}
	return nil
}

// addValue collects the order IDs in a JSON value. A string or number counts as an ID only if isID is true. Within an
// object, the members with a name from orderColumns hold IDs.
func (c *collector) addValue(value any, isID bool) (found bool) {
	switch value := value.(type) {
	case string:
		return isID && c.addCell(value)
	case json.Number:
		return isID && c.addCell(value.String())
	case []any:
		for _, item := range value {
			found = c.addValue(item, isID) || found
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			found = c.addValue(value[name], isOrderColumn(name)) || found
		}
	}
	return found
}

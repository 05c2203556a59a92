package csvexport

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/payonce/payonce/internal/money"
)

// moneyColumns names the JSON fields that hold amounts. A JSON number in such a field is in minor units (1050), and a
// JSON string is in major units ("10.50").
var moneyColumns = []string{"amount", "fees", "net"}

var decimal = regexp.MustCompile(`^-?\d+(\.\d+)?$`)

// WriteRecords writes one CSV row per struct. Every JSON field gets a column, even if some records omit the field. A
// nested value is written as JSON. Amounts are in major units, as in every export.
func WriteRecords[T any](out io.Writer, records []T) error {
	columns := listColumns(reflect.TypeFor[T]())
	sheet, err := New(out, columns...)
	if err != nil {
		return err
	}
	for _, record := range records {
		var fields map[string]json.RawMessage
		encoded, err := json.Marshal(record)
		if err = cmp.Or(err, json.Unmarshal(encoded, &fields)); err != nil {
			return fmt.Errorf("write CSV: %w", err)
		}
		cells := make([]string, len(columns))
		for i, column := range columns {
			cells[i] = formatCell(fields, column)
		}
		if err := sheet.write(cells); err != nil {
			return err
		}
	}
	return sheet.End()
}

func listColumns(record reflect.Type) (columns []string) {
	for _, field := range reflect.VisibleFields(record) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name = cmp.Or(name, field.Name); field.IsExported() && !field.Anonymous && name != "-" && !slices.Contains(columns, name) {
			columns = append(columns, name)
		}
	}
	return columns
}

func formatCell(fields map[string]json.RawMessage, column string) string {
	value, isMoney := fields[column], slices.Contains(moneyColumns, column)
	var text, currency string
	if json.Unmarshal(value, &text) == nil { // a string or null
		if isMoney && decimal.MatchString(text) {
			return text
		}
		return Text(text)
	}
	if minor, err := strconv.ParseInt(string(value), 10, 64); err == nil && isMoney && json.Unmarshal(fields["currency"], &currency) == nil {
		return money.Format(minor, currency)
	}
	return string(value)
}

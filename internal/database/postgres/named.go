package postgres

import (
	"fmt"
	"reflect"
	"strings"
)

// Function binds the fields of the struct P to the parameters of one SQL function, by name.
//
// Each field has a tag such as `sql:"p_order_id,text"`: the parameter and its type. With a
// third element "null", the field's zero value is passed as NULL.
type Function[P any] struct {
	// SQL is the statement, for preparing it and for calling it with Args.
	SQL      string
	nullable []bool
}

// Named builds a Function from a statement in which "(...)" stands for the argument list.
// It panics on a malformed declaration, so call it when a package is initialized.
func Named[P any](statement string) Function[P] {
	params := reflect.TypeFor[P]()
	arguments, nullable := make([]string, params.NumField()), make([]bool, params.NumField())
	for i := range arguments {
		tag := strings.Split(params.Field(i).Tag.Get("sql"), ",")
		nullable[i] = len(tag) == 3 && tag[2] == "null"
		if len(tag) != 2 && !nullable[i] {
			panic(fmt.Sprintf("%s.%s needs a tag sql:\"name,type[,null]\"", params, params.Field(i).Name))
		}
		arguments[i] = fmt.Sprintf("%s => $%d::%s", tag[0], i+1, tag[1])
	}
	before, after, found := strings.Cut(statement, "(...)")
	if !found {
		panic("no argument list (...) in " + statement)
	}
	return Function[P]{SQL: before + "(" + strings.Join(arguments, ", ") + ")" + after, nullable: nullable}
}

// Args returns the values for the statement's placeholders.
func (f Function[P]) Args(params P) []any {
	fields := reflect.ValueOf(params)
	args := make([]any, len(f.nullable))
	for i := range args {
		if field := fields.Field(i); !f.nullable[i] || !field.IsZero() {
			args[i] = field.Interface()
		}
	}
	return args
}

package i18n

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// localError is an error that a person may see in either language.
type localError struct {
	english error
	text    Text
	args    []any
}

// Errorf is fmt.Errorf for an error that Explain can translate. An argument may be a Text.
func Errorf(text Text, args ...any) error {
	return &localError{english: fmt.Errorf(text[English], English.translate(args, false)...), text: text, args: args}
}

func (e *localError) Error() string { return e.english.Error() }

func (e *localError) Unwrap() error { return e.english }

// Explain returns an error's message in this language. Only errors that Errorf created can be translated. Any other
// error, including a wrapped cause, keeps its original text.
func (l Language) Explain(err error) string {
	var local *localError
	// If another error wraps the translatable one, translate nothing. A translation would drop the text that the outer
	// error added.
	if !errors.As(err, &local) || local.Error() != err.Error() {
		return err.Error()
	}
	return fmt.Sprintf(strings.ReplaceAll(local.text[l], "%w", "%s"), l.translate(local.args, true)...)
}

// translate returns a copy of args in which each Text is replaced by its string in this language. If errorsToo is set,
// it translates errors as well.
func (l Language) translate(args []any, errorsToo bool) []any {
	args = slices.Clone(args)
	for i, arg := range args {
		if text, ok := arg.(Text); ok {
			args[i] = text[l]
		} else if err, ok := arg.(error); ok && errorsToo {
			args[i] = l.Explain(err)
		}
	}
	return args
}

package cli

import (
	"errors"
	"fmt"
)

// The exit codes of the program.
const (
	exitFailed = 1
	// exitFound means that a check found something to report.
	exitFound = 2
	// exitRefused means that the target does not exist, or that nothing was changed.
	exitRefused = 2
	// exitIncomplete means that no check failed, but that some could not be made.
	exitIncomplete = 3
)

// exitError ends the program with a code. Its err is nil if the command has already printed its result.
type exitError struct {
	code int
	err  error
}

func (e exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e exitError) Unwrap() error { return e.err }

// exitCode returns an error's exit code. silent is true if there is no message to print.
func exitCode(err error) (code int, silent bool) {
	if coded, ok := errors.AsType[exitError](err); ok {
		return coded.code, coded.err == nil
	}
	return exitFailed, false
}

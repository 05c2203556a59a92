package psp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/payonce/payonce/internal/statements"
)

// Statements is a provider that publishes daily statements.
type Statements interface {
	// StatementReports names the files that the provider has for a day. The first
	// one lists the payments.
	StatementReports() []string
	// Statement writes the provider's file for a day. The time of day in the day argument is ignored. After an error,
	// the output must be discarded.
	Statement(ctx context.Context, report string, day time.Time, into io.Writer) error
}

// StatementOwner is a provider whose statements name the merchant account.
type StatementOwner interface {
	// StatementAccount is the account's number in its statements, or "" if it is unknown.
	StatementAccount() string
}

var (
	// ErrStatementLater means that the statement is not available yet and may never be. The download should
	// be retried.
	ErrStatementLater = errors.New("the provider has not published it yet")
	// ErrStatementAbsent wraps ErrStatementLater. It means that the provider's response is ambiguous: either the
	// statement is not ready, or the day had no transactions and will never have a statement.
	ErrStatementAbsent = fmt.Errorf("%w, or the day had no transactions", ErrStatementLater)
	// ErrStatementBusy wraps ErrStatementLater. It means that the provider is overloaded or limits our rate, so
	// requests for other days should wait too.
	ErrStatementBusy error = statementBusyError{}
	// ErrStatementEmpty means that the account had no transactions on that day.
	ErrStatementEmpty = errors.New("the provider moved nothing on that day")
)

type statementBusyError struct{}

func (statementBusyError) Error() string { return "the provider is busy" }
func (statementBusyError) Unwrap() error { return ErrStatementLater }

// MaxStatement limits the size of one day's statement after decompression, in bytes.
const MaxStatement = statements.MaxSize

// Downloader returns a copy of base for downloading files. A nil base means default settings. Downloads are slow, so
// only the context limits their time.
func Downloader(base *http.Client) *http.Client {
	client := http.Client{}
	if base != nil {
		client = *base
	}
	client.Timeout = 0
	return &client
}

// CopyStatement copies a file that a provider sends.
func CopyStatement(into io.Writer, response *http.Response) error {
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the provider responded to the download with status %d", response.StatusCode)
	}
	switch written, err := io.Copy(into, io.LimitReader(response.Body, MaxStatement+1)); {
	case err != nil:
		return fmt.Errorf("download the statement: %w", err)
	case written > MaxStatement:
		return fmt.Errorf("the statement is larger than %d bytes", int64(MaxStatement))
	}
	return nil
}

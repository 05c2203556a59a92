package postgres

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const encodingAdvice = "write characters such as @ / ? & % in a password as %40 %2F %3F %26 %25, " +
	"or put the password in single quotes if you use keywords"

// ParseConfig is pgxpool.ParseConfig with errors that quote no part of the URL. pgx masks the password, but cannot
// tell where it is in a malformed URL.
func ParseConfig(url string) (*pgxpool.Config, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, errors.New("read database URL: " + describeParseError(err))
	}
	return config, nil
}

// describeParseError keeps the fixed words of pgx's message. A value follows them after a colon or a parenthesis.
func describeParseError(err error) string {
	failed, ok := errors.AsType[*pgconn.ParseConfigError](err)
	if !ok {
		return "a parameter such as default_query_exec_mode has an invalid value"
	}
	blank := *failed
	blank.ConnString = ""
	_, reason, _ := strings.Cut(blank.Error(), ": ")
	reason, cause, _ := strings.Cut(reason, " (")
	reason, _, _ = strings.Cut(reason, ":")
	if strings.HasPrefix(reason, "failed to parse") || strings.Contains(reason, " port") {
		return reason + ": " + encodingAdvice
	}
	if strings.HasSuffix(reason, "TLS") {
		cause, _, _ = strings.Cut(strings.TrimSuffix(cause, ")"), ":")
		reason += ": " + cause
	}
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		reason += ": " + file.Err.Error()
	}
	return reason
}

// redactConnectError hides the text of a failed connection's error if a part of the password may have been read as
// the host, user or database, which the text names. An unencoded @ or / in a password has that effect.
func redactConnectError(config *pgx.ConnConfig, err error) error {
	isSuspect := strings.ContainsAny(config.Database, "@=") || strings.ContainsAny(config.User, ":=")
	for _, target := range listTargets(config) {
		isSuspect = isSuspect || strings.ContainsAny(target.Host, "@=")
	}
	for name, value := range config.RuntimeParams {
		isSuspect = isSuspect || name != "application_name" && strings.Contains(name+value, "@")
	}
	if !isSuspect {
		return err
	}
	return redacted{err}
}

type redacted struct{ cause error }

func (r redacted) Unwrap() error { return r.cause }

func (r redacted) Error() string {
	text := "the connection failed"
	if reported, ok := errors.AsType[*pgconn.PgError](r.cause); ok {
		text += fmt.Sprintf(" with SQLSTATE %s", reported.Code)
	}
	return text + ", and the details are hidden because the URL's password seems to be misread: " + encodingAdvice
}

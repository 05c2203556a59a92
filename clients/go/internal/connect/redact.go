package connect

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	// parseReason matches the fixed words at the start of pgx's message. What follows them may quote the URL.
	parseReason = regexp.MustCompile("^cannot parse ``: (failed to configure TLS \\([\\w ]+\\)|[\\w /-]*\\w)")
	// misplacedSecret matches a setting that has probably swallowed a part of the password.
	misplacedSecret = regexp.MustCompile(`(?i)@|://|password *=`)
)

const escapeAdvice = "check the URL's syntax, and percent-encode special characters in its password"

type redactedError struct {
	message string
	cause   error
}

func (e redactedError) Error() string { return e.message }
func (e redactedError) Unwrap() error { return e.cause }

// Redact rewords an error of pgx that may quote a password. pgx hides it only in a well-formed URL's usual place.
func Redact(err error) error {
	if unparsed, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		bare, message := *unparsed, "cannot parse the database URL"
		bare.ConnString = ""
		if reason := parseReason.FindStringSubmatch(bare.Error()); reason != nil {
			message += ": " + reason[1]
		}
		return redactedError{message + "; " + escapeAdvice, err}
	}
	var failed *pgconn.ConnectError
	if errors.As(err, &failed) && isMisread(failed.Config) {
		return redactedError{"cannot connect to the database, and the reason may quote a password; " + escapeAdvice, err}
	}
	return err
}

func isMisread(config *pgconn.Config) bool {
	user := strings.ReplaceAll(config.User, "@", "") // It may be an email address.
	settings := slices.AppendSeq([]string{config.Host, config.Database, user}, maps.Keys(config.RuntimeParams))
	for _, fallback := range config.Fallbacks {
		settings = append(settings, fallback.Host)
	}
	return slices.ContainsFunc(settings, misplacedSecret.MatchString)
}

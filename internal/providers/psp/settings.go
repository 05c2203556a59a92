package psp

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/config/units"
)

// Setting is one configuration value of a provider.
type Setting struct {
	// Key is in lower case, such as mch_id.
	Key string
	// Secret values may also come from the file that Key+"_file" names.
	Secret bool
}

const fileSuffix = "_file"

// Keys lists the keys under which the setting can be given.
func (s Setting) Keys() []string {
	if s.Secret {
		return []string{s.Key, s.Key + fileSuffix}
	}
	return []string{s.Key}
}

// Settings reads the configuration of one provider account from any source. It collects
// errors, so that the user sees all of them at once.
type Settings struct {
	// Name translates a key into its name in the source, such as an environment variable. Errors use that name.
	Name func(key string) string
	// Lookup returns the value of a name, or "" if it is not set.
	Lookup func(name string) string

	err error
}

// Err reports every missing or invalid setting that was read so far.
func (s *Settings) Err() error { return s.err }

// Text reads a plain setting.
func (s *Settings) Text(key string) string { return strings.TrimSpace(s.Lookup(s.Name(key))) }

// Secret reads a required secret.
func (s *Settings) Secret(key string) string {
	if s.Text(key) == "" && s.Text(key+fileSuffix) == "" {
		s.err = errors.Join(s.err, fmt.Errorf("%s or %s is needed", s.Name(key), s.Name(key+fileSuffix)))
	}
	return s.OptionalSecret(key)
}

// OptionalSecret reads a secret that may be absent.
func (s *Settings) OptionalSecret(key string) string {
	value, _, err := secret.ReadEither(s.Lookup, s.Name(key), s.Name(key+fileSuffix))
	s.err = errors.Join(s.err, err)
	return value
}

// Flag reads a boolean, which is false by default.
func (s *Settings) Flag(key string) bool {
	value, err := strconv.ParseBool(cmp.Or(s.Text(key), "false"))
	if err != nil {
		s.err = errors.Join(s.err, fmt.Errorf("%s is %.20q and neither true nor false", s.Name(key), s.Text(key)))
	}
	return value
}

// Duration reads a value such as 30m, which is zero by default.
func (s *Settings) Duration(key string) time.Duration {
	value, err := units.ParseDuration(cmp.Or(s.Text(key), "0"))
	if err != nil {
		s.err = errors.Join(s.err, fmt.Errorf("%s is %.20q, not a duration such as 30m", s.Name(key), s.Text(key)))
	}
	return value
}

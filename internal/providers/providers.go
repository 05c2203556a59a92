// Package providers is the registry of payment service providers.
package providers

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/providers/alipay"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/providers/twoctwop"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/statements"
)

var registry = []psp.Descriptor{
	alipay.Descriptor,
	wechat.Descriptor,
	twoctwop.Descriptor,
	stripe.Descriptor,
}

// All lists the registered providers.
func All() []psp.Descriptor { return slices.Clone(registry) }

// Names lists their names in the API.
func Names() []string {
	names := make([]string, len(registry))
	for i, d := range registry {
		names[i] = d.Name
	}
	return names
}

// Describe finds a provider by name. For an unregistered provider it returns a
// descriptor with only the name and the time zone UTC, so that its stored data can
// still be shown.
func Describe(name string) psp.Descriptor {
	for _, d := range registry {
		if d.Name == name {
			return d
		}
	}
	return psp.Descriptor{Name: name, Zone: time.UTC}
}

// StatementReader reads the statements of all providers.
func StatementReader() statements.Reader {
	var reader statements.Reader
	for _, d := range registry {
		reader.Formats = append(reader.Formats, d.StatementFormats...)
	}
	return reader
}

// Environment reads an environment variable, as os.Getenv does.
type Environment func(name string) string

// Variable is the environment variable of a provider's setting.
func Variable(provider, key string) string { return strings.ToUpper("payonce_" + provider + "_" + key) }

// ErrNoneConfigured means that the environment enables no provider.
var ErrNoneConfigured = errors.New("no payment provider is configured")

// Configured builds the providers that the environment enables, and fails if there are
// none. They make their calls through client, or through http.DefaultClient if client
// is nil.
func Configured(env Environment, client *http.Client) ([]psp.Provider, error) {
	var configured []psp.Provider
	var variables []string
	for _, d := range registry {
		settings := &psp.Settings{Lookup: env, Name: func(key string) string { return Variable(d.Name, key) }}
		enabling := settings.Name(d.Settings[0].Key)
		variables = append(variables, enabling)
		if env(enabling) == "" && env(enabling+secret.FileSuffix) == "" {
			continue
		}
		provider, err := build(d, settings, client)
		if err != nil {
			return nil, err
		}
		configured = append(configured, provider)
	}
	if len(configured) == 0 {
		return nil, fmt.Errorf("%w: set one of %s and what docs/psp lists for it, "+
			"or try `payonce dev`, which brings its own simulator", ErrNoneConfigured, strings.Join(variables, ", "))
	}
	return configured, nil
}

// FromMap builds a provider from lower-case keys such as mch_id and private_key_file.
// An unknown provider or key is an error.
func FromMap(name string, values map[string]string, client *http.Client) (psp.Provider, error) {
	d := Describe(name)
	if d.New == nil {
		return nil, fmt.Errorf("unknown provider %q: use one of %s", name, strings.Join(Names(), ", "))
	}
	var known []string
	for _, setting := range d.Settings {
		known = append(known, setting.Keys()...)
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if !slices.Contains(known, key) {
			return nil, fmt.Errorf("unknown setting %.40q: %s has %s", key, name, strings.Join(known, ", "))
		}
	}
	return build(d, &psp.Settings{
		Name:   func(key string) string { return key },
		Lookup: func(key string) string { return values[key] },
	}, client)
}

func build(d psp.Descriptor, settings *psp.Settings, client *http.Client) (psp.Provider, error) {
	provider, err := d.New(settings, client)
	if err != nil {
		return nil, fmt.Errorf("%w\ndocs/psp has a page on the settings of each provider", err)
	}
	return provider, nil
}

// Package providers registers the payment service providers: a new one is one
// folder below internal/providers/psp and one entry here.
package providers

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/providers/psp"
)

// registration is what the program has to know of a provider.
type registration struct {
	// variable is the environment variable that says that the provider is used;
	// so does a secret's variable with _FILE.
	variable string
	// fromEnvironment configures it; docs/psp lists the variables.
	fromEnvironment func(env Environment, client *http.Client) (psp.Provider, error)
}

var registry = []registration{
	alipayGateway,
	wechatPay,
	twoCTwoP,
	stripePayments,
}

// Environment reads a variable; os.Getenv is one.
type Environment func(name string) string

// secret reads a secret that is needed: NAME, or the file that NAME_FILE names.
func (env Environment) secret(name string) (string, error) {
	value, given, err := secret.Read(env, name)
	if err != nil {
		return "", err
	}
	if !given {
		return "", fmt.Errorf("%s or %s%s is needed", name, name, secret.FileSuffix)
	}
	return value, nil
}

// optional is secret for what may be left out.
func (env Environment) optional(name string) (string, error) {
	value, _, err := secret.Read(env, name)
	return value, err
}

// flag is false where the variable is not set.
func (env Environment) flag(name string) (bool, error) {
	text := env(name)
	if text == "" {
		return false, nil
	}
	set, err := strconv.ParseBool(text)
	if err != nil {
		return false, fmt.Errorf("%s is %.20q and neither true nor false", name, text)
	}
	return set, nil
}

// Configured makes the providers that the environment configures. They call
// through client, or http.DefaultClient when it is nil. There must be at least
// one: a server that can charge nobody is a mistake that had better show at start.
func Configured(env Environment, client *http.Client) ([]psp.Provider, error) {
	var providers []psp.Provider
	var variables []string
	for _, r := range registry {
		variables = append(variables, r.variable)
		if env(r.variable) == "" && env(r.variable+secret.FileSuffix) == "" {
			continue
		}
		provider, err := r.fromEnvironment(env, client)
		if err != nil {
			return nil, fmt.Errorf("%w\ndocs/psp has a page on the settings of each provider", err)
		}
		providers = append(providers, provider)
	}
	if len(providers) == 0 {
		return nil, fmt.Errorf("no payment provider is configured: set one of %s and what docs/psp lists for it, "+
			"or try `payonce dev`, which brings its own simulator", strings.Join(variables, ", "))
	}
	return providers, nil
}

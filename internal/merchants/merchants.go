// Package merchants builds each merchant's provider accounts and webhook endpoint from the
// merchants file and the environment.
package merchants

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
)

const fileSuffix = "_file"

var validName = regexp.MustCompile(`^\P{Cc}{1,255}$`)

// Merchant is the configuration of one merchant.
type Merchant struct {
	Providers    []psp.Provider
	NumberPrefix string
	// LacksPrefix says that the configuration has neither a prefix nor payments.NoPrefix.
	LacksPrefix bool
	Webhook     outbox.Receiver
	isShared    bool
}

// Set maps each listed merchant's name to its configuration. The entry "" is shared by all
// unlisted merchants.
type Set map[string]Merchant

// Accounts returns the listed merchants' provider accounts, in the form that payments.Service.SetMerchants takes.
func (s Set) Accounts() map[string]payments.Account {
	accounts := make(map[string]payments.Account, len(s))
	for name, merchant := range s {
		account := payments.Account{Providers: map[string]psp.Provider{}, NumberPrefix: merchant.NumberPrefix}
		account.IsShared = merchant.isShared
		for _, provider := range merchant.Providers {
			account.Providers[provider.Name()] = provider
		}
		accounts[name] = account
	}
	delete(accounts, "")
	return accounts
}

// Endpoints returns each merchant's webhook endpoint, in the form that outbox.Sender.SetEndpoints takes.
func (s Set) Endpoints() outbox.Endpoints {
	endpoints := make(outbox.Endpoints, len(s))
	for name, merchant := range s {
		endpoints[name] = merchant.Webhook
	}
	return endpoints
}

// Providers returns each merchant's providers. The entry "" holds the shared ones.
func (s Set) Providers() map[string][]psp.Provider {
	all := make(map[string][]psp.Provider, len(s))
	for name, merchant := range s {
		all[name] = merchant.Providers
	}
	return all
}

// CheckComplete returns an error if a merchant with an API key needs an entry in the merchants file and has none: it
// was listed before, or it has orders and the file lists other merchants.
// previous is the Set that s is about to replace, or nil.
func (s Set) CheckComplete(ctx context.Context, db guard.DB, previous Set) error {
	var dropped []string
	err := db.QueryRow(ctx, `SELECT payments.find_dropped_merchants(p_listed => $1::text[], p_listed_before => $2::text[])`,
		slices.Collect(maps.Keys(s)), slices.Collect(maps.Keys(previous))).Scan(&dropped)
	if err != nil {
		return fmt.Errorf("check for missing merchants: %w", err)
	}
	if len(dropped) > 0 {
		return fmt.Errorf("merchant %q still has an API key, but is missing from the --merchants file (%d missing in "+
			"all): list it and set its stock again, or revoke its keys", dropped[0], len(dropped))
	}
	return nil
}

// CheckAccountIDs returns an error if s replaces a provider account that has charges, because the new account would
// report them as unpaid. It returns the payments.Policy.AccountIDs to store. They keep the IDs of providers that s
// lacks, which may come back.
func (s Set) CheckAccountIDs(ctx context.Context, db guard.DB) (map[string]string, error) {
	stored, err := payments.ReadPolicy(ctx, db)
	if err != nil {
		return nil, err
	}
	ids := map[string]string{}
	maps.Copy(ids, stored.AccountIDs)
	for name, merchant := range s {
		for _, provider := range merchant.Providers {
			key := provider.Name() + "/" + name
			if ids[key], err = payments.ConfirmAccount(ctx, db, name, provider, ids[key]); err != nil {
				source := "the environment"
				if name != "" {
					source = fmt.Sprintf("merchant %q", name)
				}
				return nil, fmt.Errorf("the %s account of %s %w", provider.Name(), source, err)
			}
		}
	}
	return ids, nil
}

// Source says where the configuration comes from.
type Source struct {
	// Path is the merchants file; empty if there is none.
	Path string
	// Env configures the shared providers. If there is a merchants file, shared providers are optional.
	Env providers.Environment
	// Client makes the calls to providers; nil is the default client.
	Client *http.Client
	// NumberPrefix is the prefix of the references that are sent to the shared providers. It is nil if the caller does
	// not know it.
	NumberPrefix *string
	// Webhook is the endpoint of all unlisted merchants.
	Webhook outbox.Receiver
	// Simulated, if set, configures the providers of a merchant that lists none.
	Simulated func(merchant string) (providers.Environment, error)
}

// Load reads the whole configuration, secrets included. An error about the file includes the line number.
func (s Source) Load() (Set, error) {
	shared, err := providers.Configured(s.Env, s.Client)
	if err != nil && (s.Path == "" || !errors.Is(err, providers.ErrNoneConfigured)) {
		return nil, err
	}
	unlisted, used := Merchant{Providers: shared, Webhook: s.Webhook}, prefixes{}
	if s.NumberPrefix != nil {
		unlisted.NumberPrefix = *s.NumberPrefix
		for _, provider := range shared {
			account := identify(provider.Name(), func(key string) string { return s.Env(providers.Variable(provider.Name(), key)) })
			used[account] = []prefixUse{{"the environment (--number-prefix)", unlisted.NumberPrefix}}
		}
	}
	set := Set{"": unlisted}
	if s.Path == "" {
		return set, nil
	}
	entries, err := readFile(s.Path)
	if err != nil {
		return nil, nameFile(s.Path, err)
	}
	for _, e := range entries {
		if set[e.key], err = s.loadMerchant(e, used); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Path, err)
		}
	}
	for _, uses := range used {
		for _, use := range uses {
			if merchant, isListed := set[use.merchant]; isListed && len(uses) > 1 {
				merchant.isShared = true
				set[use.merchant] = merchant
			}
		}
	}
	return set, nil
}

// ListNames returns the merchants of a merchants file. It reads no secrets.
func ListNames(path string) ([]string, error) {
	entries, err := readFile(path)
	if err != nil {
		return nil, nameFile(path, err)
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.key
	}
	return names, nil
}

func (s Source) loadMerchant(e entry, used prefixes) (Merchant, error) {
	m := Merchant{LacksPrefix: true}
	if !validName.MatchString(e.key) || e.key == "webhook" {
		return m, e.errorf(`a merchant's name has 1 to 255 characters and is not "webhook"`)
	}
	parts, err := e.entries("number_prefix", "webhook", "providers")
	if err != nil {
		return m, err
	}
	var accounts []entry
	for _, part := range parts {
		switch part.key {
		case "number_prefix":
			if m.NumberPrefix, err = part.text(); !payments.IsValidPrefix(m.NumberPrefix) {
				err = part.errorf("expected at most 10 ASCII letters and digits")
			}
			m.NumberPrefix, m.LacksPrefix = payments.ParsePrefix(m.NumberPrefix), m.NumberPrefix == ""
		case "webhook":
			m.Webhook, err = s.loadWebhook(part)
		default:
			accounts, err = part.entries(providers.Names()...)
		}
		if err != nil {
			return m, err
		}
	}
	if len(accounts) == 0 {
		m.Providers, err = s.simulateProviders(e)
		return m, err
	}
	for _, account := range accounts {
		provider, err := s.loadProvider(account, prefixUse{e.key, m.NumberPrefix}, used)
		if err != nil {
			return m, err
		}
		m.Providers = append(m.Providers, provider)
	}
	return m, nil
}

func (s Source) simulateProviders(e entry) ([]psp.Provider, error) {
	if s.Simulated == nil {
		return nil, e.errorf("providers is missing; a listed merchant does not use the accounts from the environment")
	}
	env, err := s.Simulated(e.key)
	if err != nil {
		return nil, e.errorf("%w", err)
	}
	return providers.Configured(env, s.Client)
}

func (s Source) loadWebhook(e entry) (outbox.Receiver, error) {
	var receiver outbox.Receiver
	values, err := e.settings(filepath.Dir(s.Path), "url", "url_file", "secret", "secret_file")
	if err != nil {
		return receiver, err
	}
	lookup := func(key string) string { return values[key] }
	address, _, errAddress := secret.ReadEither(lookup, "url", "url_file")
	secrets, _, errSecrets := secret.ReadEither(lookup, "secret", "secret_file")
	if err = errors.Join(errAddress, errSecrets); err == nil {
		receiver, err = outbox.NewReceiver(address, secrets)
	}
	if err != nil {
		return receiver, e.errorf("%w", err)
	}
	return receiver, nil
}

func (s Source) loadProvider(e entry, use prefixUse, used prefixes) (psp.Provider, error) {
	var known []string
	for _, setting := range providers.Describe(e.key).Settings {
		known = append(known, setting.Keys()...)
	}
	values, err := e.settings(filepath.Dir(s.Path), known...)
	if err != nil {
		return nil, err
	}
	// Behind a reverse proxy, notify_url may have any path. But if it contains payonce's own path
	// /webhooks/<provider>, it must end with this merchant's name.
	if notify, err := url.Parse(values["notify_url"]); err == nil && strings.Contains(notify.Path, "/webhooks/"+e.key) {
		if own := "/webhooks/" + e.key + "/" + use.merchant; !strings.HasSuffix(notify.Path, own) {
			return nil, e.errorf("notify_url must end with %s", own)
		}
	}
	provider, err := providers.FromMap(e.key, values, s.Client)
	if err == nil {
		err = used.add(identify(e.key, func(key string) string { return values[key] }), use)
	}
	if err != nil {
		return nil, e.errorf("%w", err)
	}
	return provider, nil
}

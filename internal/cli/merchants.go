package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/doctor"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers"
)

// merchantLoader reads the configuration of all merchants.
type merchantLoader func() (merchants.Set, error)

func (s *settings) merchantsFlag(flags *pflag.FlagSet) {
	flags.StringVar(&s.merchantsFile, "merchants", "",
		"YAML file of merchants with their own provider accounts and webhook endpoint; a server reloads it on SIGHUP (docs/merchants.md)")
}

// serverSource returns the source from which a server loads its merchants.
func (s *settings) serverSource(env providers.Environment) (source merchants.Source, err error) {
	source = merchants.Source{Path: s.merchantsFile, Env: env, Client: s.config.Tracing.Client(), NumberPrefix: &s.config.NumberPrefix}
	if s.outboxURL != "" {
		if source.Webhook, err = outbox.NewReceiver(s.outboxURL, s.outboxSecret); err != nil {
			return source, fmt.Errorf("--outbox-url, --outbox-secret: %w", err)
		}
	}
	return source, nil
}

// loadMerchants reads the merchants' configuration for a command. If payonce dev serves this database, the merchants
// get the simulated providers of payonce dev.
func (s *settings) loadMerchants(databaseURL string) (merchants.Set, error) {
	source := merchants.Source{Path: s.merchantsFile, Env: os.Getenv}
	if dev, ok := s.readSimulated(databaseURL); ok {
		source.Env = lookupIn(dev.Providers)
		source.Simulated = func(merchant string) (providers.Environment, error) { return lookupIn(dev.Merchants[merchant]), nil }
	}
	return source.Load()
}

func lookupIn(variables map[string]string) providers.Environment {
	return func(name string) string { return variables[name] }
}

// watchAccounts logs a warning if an unresolved payment needs a provider account that is not configured. It also warns
// of unlisted merchants, unsigned merchant webhooks and expiring certificates.
func watchAccounts(ctx context.Context, db guard.DB, set merchants.Set, log *slog.Logger) {
	report, err := doctor.CheckAccounts(ctx, db, set.Providers())
	unlisted, unchecked := doctor.CheckUnlisted(ctx, db, set.Providers())
	if err = errors.Join(err, unchecked); err != nil && ctx.Err() == nil {
		log.WarnContext(ctx, "could not check the provider accounts", "error", err)
	}
	for _, finding := range unlisted {
		log.WarnContext(ctx, "unlisted merchants are paid through the shared accounts", "detail", finding.What)
	}
	for _, finding := range report.Findings {
		log.WarnContext(ctx, "a provider account is missing", "detail", finding.What)
	}
	var watching sync.WaitGroup
	for name, merchant := range set {
		switch {
		case !merchant.Webhook.Unsigned():
		case name == "":
			log.WarnContext(ctx, "webhooks are not signed: set --outbox-secret or PAYONCE_OUTBOX_SECRET")
		default:
			log.WarnContext(ctx, "webhooks are not signed: set webhook.secret_file", "merchant", name)
		}
		watching.Go(func() { doctor.WatchCertificates(ctx, merchant.Providers, log.With("account", name)) })
	}
	watching.Wait()
}

// findUnsignedWebhooks returns a finding for each webhook endpoint without a secret: that of the server that started
// last or of this environment, and those of the listed merchants.
func findUnsignedWebhooks(ctx context.Context, db guard.DB, set merchants.Set) (found []doctor.Finding) {
	// The files are not opened, because the doctor may run as a user who cannot read them.
	isSet := func(name string) bool {
		return strings.TrimSpace(os.Getenv(name)+os.Getenv(name+secret.FileSuffix)) != ""
	}
	stored, _ := payments.ReadPolicy(ctx, db) // a database with only the guard has none; other checks report errors
	if stored.UnsignedWebhooks || isSet("PAYONCE_OUTBOX_URL") && !isSet("PAYONCE_OUTBOX_SECRET") {
		found = append(found, doctor.DescribeUnsigned(""))
	}
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if set[name].Webhook.Unsigned() {
			found = append(found, doctor.DescribeUnsigned(name))
		}
	}
	return found
}

// reloader reloads a server's merchants file on SIGHUP.
type reloader struct {
	signals <-chan os.Signal
	load    merchantLoader
	db      guard.DB
	// apply makes the server handle requests with the reloaded merchants.
	apply func(merchants.Set)
	// jobs run in the background. After each reload, they are restarted with the new merchants.
	jobs []func(context.Context, merchants.Set)
	log  *slog.Logger
}

func (r reloader) run(ctx context.Context, set merchants.Set) {
	for ctx.Err() == nil {
		current, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		for _, job := range r.jobs {
			running.Go(func() { job(current, set) })
		}
		next := r.awaitReload(ctx, set)
		cancel()
		running.Wait()
		set = next
	}
}

// awaitReload waits for SIGHUP, then loads, applies and returns the new merchants. If the file is invalid, it logs the
// error and waits for the next signal. If ctx ends first, it returns the old merchants.
func (r reloader) awaitReload(ctx context.Context, old merchants.Set) merchants.Set {
	for {
		select {
		case <-ctx.Done():
			return old
		case <-r.signals:
		}
		set, err := r.load()
		if err == nil {
			err = set.CheckComplete(ctx, r.db, old)
		}
		if err != nil {
			r.log.ErrorContext(ctx, "merchants file refused; the previous settings stay in use", "error", err)
			continue
		}
		r.apply(set)
		r.log.InfoContext(ctx, "merchants file reloaded", "merchants", len(set)-1)
		return set
	}
}

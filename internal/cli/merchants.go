package cli

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"

	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/doctor"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/providers"
)

// merchantLoader reads the configuration of all merchants. sharedPrefix is nil until the database has been read.
type merchantLoader func(sharedPrefix *string) (merchants.Set, error)

func (s *settings) merchantsFlag(flags *pflag.FlagSet) {
	flags.StringVar(&s.merchantsFile, "merchants", "",
		"YAML file of merchants with their own provider accounts and webhook endpoint; a server reloads it on SIGHUP (docs/merchants.md)")
}

// newLoader returns the loader of a server's merchants. It completes the given source from the flags.
func (s *settings) newLoader(source merchants.Source) (_ merchantLoader, err error) {
	source.Path, source.Client = s.merchantsFile, s.config.Tracing.Client()
	if s.outboxURL != "" {
		if source.Webhook, err = outbox.NewReceiver(s.outboxURL, s.outboxSecret); err != nil {
			return nil, fmt.Errorf("--outbox-url, --outbox-secret (PAYONCE_OUTBOX_SECRET): %w", err)
		}
	}
	return func(sharedPrefix *string) (merchants.Set, error) {
		source.NumberPrefix = sharedPrefix
		return source.Load()
	}, nil
}

// rejectUnlisted refuses a merchant if the merchants file lists only others.
func (s *settings) rejectUnlisted(merchant string) error {
	if s.merchantsFile == "" {
		return nil
	}
	names, err := merchants.ListNames(s.merchantsFile)
	if len(names) > 0 && !slices.Contains(names, merchant) {
		return fmt.Errorf("%s does not list merchant %q, so it could not charge", s.merchantsFile, merchant)
	}
	return err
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
// of expiring certificates.
func watchAccounts(ctx context.Context, db guard.DB, set merchants.Set, log *slog.Logger) {
	report, err := doctor.CheckAccounts(ctx, db, set.Providers())
	if err != nil && ctx.Err() == nil {
		log.WarnContext(ctx, "could not check the provider accounts", "error", err)
	}
	for _, finding := range report.Findings {
		log.WarnContext(ctx, "a provider account is missing", "detail", finding.What)
	}
	var watching sync.WaitGroup
	for name, merchant := range set {
		watching.Go(func() { doctor.WatchCertificates(ctx, merchant.Providers, log.With("account", name)) })
	}
	watching.Wait()
}

// reloader reloads a server's merchants file on SIGHUP.
type reloader struct {
	signals <-chan os.Signal
	load    func() (merchants.Set, error)
	// apply makes the server handle requests with the reloaded merchants, unless it refuses them.
	apply func(ctx context.Context, set, previous merchants.Set) error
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
			err = r.apply(ctx, set, old)
		}
		if err != nil {
			r.log.ErrorContext(ctx, "merchants file refused; the previous settings stay in use", "error", err)
			continue
		}
		r.log.InfoContext(ctx, "merchants file reloaded", "merchants", len(set)-1)
		return set
	}
}

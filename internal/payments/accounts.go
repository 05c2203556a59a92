package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Account is a set of provider adapters with their credentials. Each merchant in the merchants file (a listed
// merchant) has its own Account. All other merchants share the Account named "", which environment variables
// configure.
type Account struct {
	Providers map[string]psp.Provider
	// NumberPrefix is put in front of each reference that is sent to this Account's providers.
	NumberPrefix string
	// IsShared says that another merchant has one of the same accounts at a provider.
	IsShared bool
}

// accounts is a snapshot of all accounts. It is replaced and never changed, so requests read it without a lock.
type accounts struct {
	byName    map[string]Account
	providers []string
	// bankDebits and refundGaps hold each provider's psp.Policy.BankDebits and RefundGap, encoded for the SQL
	// parameters p_bank_debits and p_gaps.
	bankDebits, refundGaps string
	// lostRefundWaits holds each provider's psp.Policy.LostRefundWait, encoded for the SQL parameter p_lost_waits.
	lostRefundWaits string
	numberPrefixes  string
}

// SetMerchants replaces the accounts that come from the merchants file. Requests that are running keep their
// providers.
func (s *Service) SetMerchants(merchants map[string]Account) {
	next := &accounts{byName: map[string]Account{"": s.shared}}
	names := maps.Clone(s.shared.Providers)
	for merchant, account := range merchants {
		account.Providers = s.instrument(merchant, slices.Collect(maps.Values(account.Providers)))
		next.byName[merchant] = account
		maps.Copy(names, account.Providers)
	}
	next.providers = slices.Sorted(maps.Keys(names))
	var bankDebits []string
	gaps, waits := map[string]string{}, map[string]string{}
	for _, name := range next.providers {
		policy := names[name].Policy()
		if policy.BankDebits {
			bankDebits = append(bankDebits, name)
		}
		if policy.LostRefundWait > 0 {
			waits[name] = interval(policy.LostRefundWait).String()
		}
		if policy.RefundGap > 0 {
			gaps[name] = interval(policy.RefundGap).String()
		}
	}
	next.bankDebits, next.refundGaps = strings.Join(bankDebits, ","), encodeStrings(gaps)
	next.lostRefundWaits = encodeStrings(waits)
	next.numberPrefixes = encodeStrings(next.listPrefixes())
	s.accounts.Store(next)
}

func (s *Service) account(name string) Account { return s.accounts.Load().byName[name] }

// hasOtherPrefix reports whether a reference has the prefix of another merchant that shares a provider account, and
// not that of the named account.
func (s *Service) hasOtherPrefix(name, number string) bool {
	own := s.account(name)
	if !own.IsShared && name != "" || own.NumberPrefix != "" && strings.HasPrefix(number, own.NumberPrefix) {
		return false
	}
	for _, other := range s.accounts.Load().byName {
		if other.IsShared && other.NumberPrefix != "" && strings.HasPrefix(number, other.NumberPrefix) {
			return true
		}
	}
	return false
}

// AccountOf returns the name of the account that a merchant's new charges use. A merchant in the merchants file has an
// account under its own name. Any other merchant uses the shared account, whose name is "".
func (s *Service) AccountOf(merchant string) string {
	if _, listed := s.accounts.Load().byName[merchant]; listed {
		return merchant
	}
	return ""
}

// Provider returns an account's provider with the given name, such as "alipay".
func (s *Service) Provider(account, name string) (psp.Provider, bool) {
	provider, ok := s.account(account).Providers[name]
	return provider, ok
}

// Adapter returns a provider without its wrapper for throttling and metrics, so that the caller can test it for
// optional interfaces such as psp.RefundLister. It returns nil if the account has no such provider.
func (s *Service) Adapter(account, name string) psp.Provider {
	provider, _ := s.account(account).Providers[name].(instrumented)
	return provider.Provider
}

// ProvidersOf lists the providers of one account.
func (s *Service) ProvidersOf(account string) []string {
	return slices.Sorted(maps.Keys(s.account(account).Providers))
}

// Providers lists the providers that any account has.
func (s *Service) Providers() []string { return slices.Clone(s.accounts.Load().providers) }

// providerOf returns the provider account that an attempt was made with.
func (s *Service) providerOf(ctx context.Context, m Movement) psp.Provider {
	provider, ok := s.Provider(m.Account, m.Provider)
	if !ok {
		s.log.ErrorContext(ctx, string(m.Kind)+" not possible: its provider is no longer configured",
			"provider", m.Provider, "account", m.Account, "order_id", m.OrderID, string(m.Kind)+"_id", m.ID)
		return absent{}
	}
	return provider
}

func (s *Service) policyOf(m Movement) psp.Policy {
	if provider, ok := s.Provider(m.Account, m.Provider); ok {
		return provider.Policy()
	}
	return psp.Policy{ChargeWindow: maxTTL, RefundWindow: maxTTL} // Without the provider's policy, doubt must never time out.
}

// absent stands in for a provider that is no longer configured. It sends nothing: a charge or refund fails as unsent,
// and a status query returns an unknown result.
type absent struct{ psp.Provider }

var errAbsent = errors.New("the provider is no longer configured")

func (absent) Charge(context.Context, psp.ChargeRequest) psp.ChargeResult {
	return psp.Response{Verdict: psp.Transient, Err: errAbsent}.ForCharge()
}

func (absent) Query(context.Context, psp.Trade) psp.ChargeResult {
	return psp.Response{Err: errAbsent}.ForCharge()
}

func (absent) Close(context.Context, psp.Trade) psp.CloseResult {
	return psp.Response{Err: errAbsent}.ForClose()
}

func (absent) Refund(context.Context, psp.RefundRequest) psp.RefundResult {
	return psp.Response{Verdict: psp.Transient, Err: errAbsent}.ForRefund()
}

func (absent) QueryRefund(context.Context, psp.RefundRequest) psp.RefundResult {
	return psp.Response{Err: errAbsent}.ForRefund()
}

// NumberPrefixes maps each account's name to its NumberPrefix.
func (s *Service) NumberPrefixes() map[string]string { return s.accounts.Load().listPrefixes() }

// EncodedNumberPrefixes returns NumberPrefixes as JSON, for SQL.
func (s *Service) EncodedNumberPrefixes() string { return s.accounts.Load().numberPrefixes }

func (a *accounts) listPrefixes() map[string]string {
	prefixes := map[string]string{}
	for name, account := range a.byName {
		prefixes[name] = account.NumberPrefix
	}
	return prefixes
}

// ConfirmAccount takes the provider's entry of Policy.AccountIDs, and returns the next one. If the entry has another
// ID, the provider must show the account's latest charge. That charge is known by the provider's own ID, because
// another account can have a payment with the same merchant reference.
func ConfirmAccount(
	ctx context.Context, db guard.DB, account string, provider psp.Provider, served string,
) (string, error) {
	id := provider.Policy().AccountID
	others := strings.Join(slices.DeleteFunc(strings.Split(served, ", "), func(s string) bool { return s == id }), ", ")
	if others == "" {
		return id, nil
	}
	ctx, cancel := context.WithTimeout(ctx, DefaultConfig().Deadline)
	defer cancel()
	var found movementColumns
	err := db.QueryRow(ctx, `SELECT `+movementColumnList+` FROM payments.find_latest_charge(p_account => $1::text, `+
		`p_provider => $2::text) AS r`, account, provider.Name()).Scan(found.targets()...)
	charge, reason, unconfirmed := found.movement(), "it has no ID of the provider yet", others+", "+id
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot be checked: %w", err)
	case charge.TradeNo != "":
		shown := provider.Query(ctx, charge.Trade())
		if shown.TradeNo == charge.TradeNo || slices.Contains(shown.OtherIDs, charge.TradeNo) {
			return id, nil
		}
		reason = fmt.Sprint(cmp.Or[any](shown.Err, cmp.Or(shown.Code, "not found")))
	case charge.ID == "" || served == unconfirmed:
		return unconfirmed, nil
	}
	return "", fmt.Errorf("has changed from %q to %q: these credentials do not show the charge %s (%s): check them with "+
		"`payonce doctor --ask-providers`, and try again if the provider is down. Otherwise see "+
		"docs/rotating-keys.md#move-to-another-provider-account", others, id, charge.ID, reason)
}

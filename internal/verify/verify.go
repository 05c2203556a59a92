// Package verify tests a provider account with one real payment through a running server.
//
// It charges and refunds through the server's API, as a shop does. It reads the order's journal to see which webhooks
// the server accepted. It also queries the provider directly, with the provider settings given to this command. The
// steps are the same for all providers; psp.RoundTrip describes the differences.
package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/doctor"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/version"
)

// Every order of a verification has both of these markers. Shops rely on them, so they must not change.
const (
	// MetadataKey is in the metadata of each order, charge and refund. Its value is the provider's name.
	MetadataKey = "payonce_verify"
	// OrderPrefix starts each order ID.
	OrderPrefix = "payonceverify"
)

const (
	// stepTimeout limits each wait that has no timeout flag of its own.
	stepTimeout = time.Minute
	// serverInterval is the pause between two polls of the payonce server. providerInterval is the pause between two
	// status queries at the provider.
	serverInterval, providerInterval = 250 * time.Millisecond, 2 * time.Second
	// maxTimeout is the upper limit of the timeout flags. With a longer wait, a provider's QR code or payment link
	// could expire first.
	maxTimeout = 30 * time.Minute
)

// ErrInterrupted means that the context ended before the last step.
var ErrInterrupted = errors.New("interrupted: run the command again to refund a payment that was already made")

// Options configure a run. Error messages refer to each option by its command-line flag.
type Options struct {
	Provider string
	// URL is the server's address. APIKey selects the merchant.
	URL, APIKey string
	// DB is a connection to the server's database, as the role that owns payonce's schemas.
	DB guard.DB
	// Accounts maps each merchant in the merchants file to its providers. The key "" has the providers that all other
	// merchants share.
	Accounts map[string][]psp.Provider
	// Method, Amount and Currency override the provider's defaults.
	Method   string
	Amount   int64
	Currency string
	// PaymentTimeout is how long to wait for the buyer to pay. WebhookTimeout is how long to wait for each webhook.
	PaymentTimeout, WebhookTimeout time.Duration

	// Confirm asks whether real money may move.
	Confirm func(context.Context, money.Money) bool
	// ShowPayment presents a link that the buyer opens, or the content of a QR code.
	ShowPayment func(link string, isQRCode bool)
	// ReadPaymentCode asks the user for a payment code, showing purpose as the reason. It returns "" if none is
	// given.
	ReadPaymentCode func(ctx context.Context, purpose string) string
	// OnStep gets each step when it has ended.
	OnStep func(Step)
}

// Validate checks the options as far as possible without the database or the provider settings.
func (o Options) Validate() error {
	switch {
	case o.PaymentTimeout <= 0 || o.PaymentTimeout > maxTimeout:
		return fmt.Errorf("--payment-timeout is %s, but must be above 0 and at most %s", o.PaymentTimeout, maxTimeout)
	case o.WebhookTimeout <= 0 || o.WebhookTimeout > maxTimeout:
		return fmt.Errorf("--webhook-timeout is %s, but must be above 0 and at most %s", o.WebhookTimeout, maxTimeout)
	case o.Amount < 0:
		return fmt.Errorf("--amount is %d, but must be above 0", o.Amount)
	case !slices.Contains(providers.Names(), o.Provider):
		return fmt.Errorf("unknown provider %q: use one of %s", o.Provider, strings.Join(providers.Names(), ", "))
	case !psp.IsAddress(o.URL):
		return errors.New("--url is not an address such as https://pay.example.com")
	case o.APIKey == "":
		return errors.New("--api-key (PAYONCE_API_KEY) is needed: create one with `payonce apikey create --merchant NAME`")
	}
	return nil
}

// run is the state that the steps share.
type run struct {
	Options

	server   server
	records  records
	provider psp.Verifiable
	plan     psp.RoundTrip
	troubles []psp.Trouble
	// explained lists the account features, such as refunds, whose problems a step has already reported.
	explained []psp.Function
	// listed means that the merchant is in the merchants file, and so has its own provider account.
	listed bool

	// These flags record what has succeeded so far, which decides which later steps can run.
	accountWorks, serverWorks, clocksAgree, charged, paid, notified, refunded bool

	startedAt, paidBy time.Time
	chargeRequest     request
	chargeResponse    response
	charge            movement
	// payment is the provider's own report of the charge.
	payment psp.ChargeResult
	// debitListFailure is set if the provider's list of direct debits could not be read, or lacked the test charge
	// (see checkDebitList).
	debitListFailure *Step
}

// stepPlan is one step of the sequence.
type stepPlan struct {
	name string
	// needs points to the flag that an earlier step must have set for this step to run. If needs is nil, the step
	// always runs.
	needs *bool
	// uses is the feature of the provider account that the step tests, such as refunds. If the account check found
	// problems with that feature, they are added to the step's result.
	uses psp.Function
	run  func(context.Context) Step
}

func (r *run) listSteps() []stepPlan {
	steps := []stepPlan{
		{"account", nil, 0, r.checkAccount},
		{"server", nil, 0, r.checkServer},
		{"earlier runs", &r.serverWorks, 0, r.refundLeftovers},
		{"charge", &r.clocksAgree, psp.Charging, r.createCharge},
		{"repeated request", &r.charged, 0, r.repeatCharge},
		{"payment", &r.charged, 0, r.awaitPayment},
		{"payment webhook", &r.paid, psp.ReceivingWebhooks, r.awaitPaymentWebhook},
		{"status query", &r.paid, 0, r.queryPayment},
		{"refund", &r.paid, psp.Refunding, r.refundPayment},
		{"refund webhook", &r.refunded, psp.ReceivingWebhooks, r.awaitRefundWebhook},
		{"close", &r.charged, psp.Charging, r.closeUnpaidCharge},
		{"event list", &r.refunded, psp.ListingEvents, r.listEvents},
		{"statement", &r.accountWorks, psp.DownloadingStatements, r.downloadStatements},
		{"merchant webhook", &r.paid, 0, r.awaitMerchantWebhooks},
	}
	if r.plan.PaymentCode != nil {
		// For a payment code, test a reversal instead of a close. The close test needs another payment method, which
		// an account for in-store payments may not have.
		steps[slices.IndexFunc(steps, func(s stepPlan) bool { return s.name == "close" })] = stepPlan{"reversal", &r.refunded, 0, r.reversePayment}
	}
	for _, assumption := range r.plan.Assumptions {
		steps = append(steps, stepPlan{assumption.Name, &r.refunded, 0, func(ctx context.Context) Step { return r.testAssumption(ctx, assumption) }})
	}
	return steps
}

// Run runs all steps. A failed step is part of the report. Run returns an error only if it could not start or was
// interrupted.
func Run(ctx context.Context, options Options) (Report, error) {
	r, err := prepare(ctx, options)
	if err != nil {
		return Report{}, err
	}
	report := Report{Payonce: version.Get(), Provider: r.Provider, Method: r.plan.Paid.Method, Live: r.plan.Live}
	for _, plan := range r.listSteps() {
		step := r.takeStep(ctx, plan)
		if ctx.Err() != nil {
			report.Interrupted = true
			return report, ErrInterrupted
		}
		step.Name = plan.name
		report.Steps = append(report.Steps, step)
		r.OnStep(step)
	}
	return report, nil
}

func prepare(ctx context.Context, options Options) (*run, error) {
	if err := options.Validate(); err != nil {
		return nil, err
	}
	records, err := openRecords(ctx, options.DB, options.APIKey)
	if err != nil {
		return nil, err
	}
	account, listed := options.Accounts[records.merchant]
	if !listed {
		account = options.Accounts[""]
	}
	r := &run{Options: options, records: records, listed: listed, server: server{strings.TrimSuffix(options.URL, "/"), options.APIKey}}
	for _, provider := range account {
		if verifiable, ok := provider.(psp.Verifiable); ok && provider.Name() == options.Provider {
			r.provider = verifiable
		}
	}
	if r.provider == nil {
		return nil, fmt.Errorf("merchant %q has no %s account here: give this command the server's provider settings and --merchants file",
			records.merchant, options.Provider)
	}
	planning, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	r.plan = r.provider.PlanRoundTrip(planning, options.Method)
	if r.plan.NeedsShop {
		return nil, fmt.Errorf("--method %s has no QR code or link to show, and needs your own app or page: leave it out or choose another", options.Method)
	}
	amount := &r.plan.Paid.Money
	amount.Amount, amount.Currency = cmp.Or(options.Amount, amount.Amount), cmp.Or(strings.ToUpper(options.Currency), amount.Currency)
	if amount.Currency == "" {
		return nil, fmt.Errorf("--currency is needed: give the currency of your %s account", options.Provider)
	}
	if err := r.provider.Validate(r.plan.Paid); err != nil {
		return nil, fmt.Errorf("--method, --amount or --currency does not suit a test payment: %w", err)
	}
	return r, nil
}

// takeStep runs a step. A step may use one feature of the provider account, such as refunds, and the account check may
// have found problems with that feature. If one problem is a missing permission, a result of "not checked" becomes a
// failure.
//
// takeStep adds the feature's problems to the result of every step that fails. It also adds them to the first step
// that uses the feature, even if that step passes, because one payment does not test everything. For example, a
// webhook endpoint may receive payment events but not dispute events.
func (r *run) takeStep(ctx context.Context, plan stepPlan) Step {
	step := dependsOnEarlier
	if plan.needs == nil || *plan.needs {
		step = plan.run(ctx)
	}
	if plan.uses == 0 {
		return step
	}
	switch {
	case step.Status == Failed && r.hasTrouble(plan.uses, psp.TroubleUnavailable):
		step = notChecked("this account does not have the function yet")
	case step.Status == NotChecked && r.hasTrouble(plan.uses, psp.TroublePermission):
		step = Step{Status: Failed, Summary: "the account lacks a permission"}
	}
	if step.Status == Failed || !slices.Contains(r.explained, plan.uses) {
		step.Problems = append(step.Problems, r.explainTroubles(plan.uses)...)
		r.explained = append(r.explained, plan.uses)
	}
	if step.Status == Failed && !slices.ContainsFunc(step.Problems, func(p Problem) bool { return p.Do != "" }) {
		step.Problems = append(step.Problems, Problem{Do: compareSettings})
	}
	return step
}

const compareSettings = "make sure that the server has the same provider settings as this command, " +
	"both for the sandbox or both live. The server's log has each response of the provider"

func (r *run) hasTrouble(function psp.Function, kind psp.TroubleKind) bool {
	return slices.ContainsFunc(r.troubles, func(t psp.Trouble) bool { return t.Affects == function && t.Kind == kind })
}

func (r *run) explainTroubles(function psp.Function) (problems []Problem) {
	for _, trouble := range r.troubles {
		if trouble.Affects == function {
			problem := Problem{Code: trouble.Code, RequestID: trouble.RequestID, Detail: trouble.What}
			finding := doctor.ExplainTrouble(r.Provider, trouble)
			problem.Finding, problem.Do = finding.Code, finding.Do
			problems = append(problems, problem)
		}
	}
	return problems
}

// poll repeats a check until it reports done or returns an error. It always runs the check at least once. After the
// timeout, it returns false and no error.
func poll(ctx context.Context, interval, timeout time.Duration, check func() (done bool, err error)) (bool, error) {
	for deadline := time.Now().Add(timeout); ; {
		if done, err := check(); done || err != nil || time.Now().After(deadline) {
			return done && err == nil, err
		}
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-time.After(interval):
		}
	}
}

// throttle returns a function that returns true at most once per interval, and not before the first interval has
// passed.
func throttle(interval time.Duration) (isDue func() bool) {
	last := time.Now()
	return func() bool {
		if time.Since(last) < interval {
			return false
		}
		last = time.Now()
		return true
	}
}

package doctor

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

// providerTimeout limits the check of one provider.
const providerTimeout = time.Minute

var codeByTrouble = map[psp.TroubleKind]Code{
	psp.TroubleOther: ProviderAnswer, psp.TroubleUnreachable: ProviderUnreachable, psp.TroubleClock: ProviderClock,
	psp.TroubleKey: ProviderKey, psp.TroubleProviderKey: ProviderPublicKey, psp.TroubleCertificate: ProviderCertificate,
	psp.TroubleAccount: ProviderAccount, psp.TroubleContract: ProviderContract,
	psp.TroublePermission: ProviderPermission, psp.TroubleWebhook: ProviderWebhook, psp.TroubleUnavailable: ProviderNotChecked,
}

// AskProviders tries the calls that payonce needs at each provider, without moving money, and reports the settings that do not work.
func AskProviders(ctx context.Context, providers []psp.Provider) Report {
	found := make([][]Finding, len(providers))
	report := Report{Findings: []Finding{}}
	var asked sync.WaitGroup
	for i, provider := range providers {
		if checker, can := provider.(psp.Checker); can {
			report.Checks++
			asked.Go(func() { found[i] = checkProvider(ctx, provider.Name(), checker) })
		}
	}
	asked.Wait()
	for _, some := range found {
		report.Findings = append(report.Findings, some...)
	}
	report.Findings = append(report.Findings, checkCertificates(providers, time.Now())...)
	return report
}

func checkProvider(ctx context.Context, name string, checker psp.Checker) []Finding {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	var found []Finding
	for _, trouble := range psp.RunCheck(ctx, checker) {
		found = append(found, ExplainTrouble(name, trouble))
	}
	if len(found) == 0 {
		found = append(found, ProviderWorks.newFinding("%s: accepted every call that can be tried without moving money", name))
	}
	return found
}

// ExplainTrouble turns a problem with a provider's settings into a finding.
func ExplainTrouble(provider string, trouble psp.Trouble) Finding {
	finding := codeByTrouble[trouble.Kind].newFinding("%s: %s", provider, trouble.What)
	if trouble.RequestID != "" {
		finding.What += " (request ID " + trouble.RequestID + ")"
	}
	finding.Do = cmp.Or(trouble.Do, finding.Do)
	return finding
}

// With returns the report merged with another one.
func (r Report) With(other Report) Report {
	r.Checks += other.Checks
	r.Findings = append(r.Findings, other.Findings...)
	return r
}

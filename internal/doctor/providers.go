package doctor

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// providerTimeout limits the check of one provider.
	providerTimeout = 30 * time.Second
	// maxProviderSkew is the tolerated difference from a provider's clock. WeChat Pay rejects signatures that are five
	// minutes off, and a response's Date header is accurate only to the second.
	maxProviderSkew = time.Minute
)

var codeByTrouble = map[psp.TroubleKind]Code{
	psp.TroubleOther: ProviderAnswer, psp.TroubleUnreachable: ProviderUnreachable, psp.TroubleClock: ProviderClock,
	psp.TroubleKey: ProviderKey, psp.TroubleProviderKey: ProviderPublicKey, psp.TroubleCertificate: ProviderCertificate,
	psp.TroubleAccount: ProviderAccount, psp.TroubleContract: ProviderContract,
}

// AskProviders sends each provider a signed request that moves no money, and reports the settings that do not work.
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
	ctx, ahead := psp.WatchClock(ctx)
	complaints := checker.Check(ctx)
	var found []Finding
	if off := ahead().Round(time.Second); off.Abs() > maxProviderSkew {
		found = append(found, ProviderClock.newFinding("%s: this machine's clock is %s", name, describeSkew(off)))
	}
	for _, trouble := range complaints {
		if len(found) > 0 && (trouble.Kind == psp.TroubleClock || trouble.Kind == psp.TroubleKey) {
			continue // the clock skew explains it
		}
		finding := codeByTrouble[trouble.Kind].newFinding("%s: %s", name, trouble.What)
		if trouble.Do != "" {
			finding.Do = trouble.Do
		}
		found = append(found, finding)
	}
	if len(found) == 0 {
		found = append(found, ProviderWorks.newFinding("%s: accepted a signed request", name))
	}
	return found
}

func describeSkew(off time.Duration) string {
	if off < 0 {
		return fmt.Sprintf("%s ahead of the provider's", -off)
	}
	return fmt.Sprintf("%s behind the provider's", off)
}

// With returns the report merged with another one.
func (r Report) With(other Report) Report {
	r.Checks += other.Checks
	r.Findings = append(r.Findings, other.Findings...)
	return r
}

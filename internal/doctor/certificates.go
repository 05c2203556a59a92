package doctor

import (
	"context"
	"log/slog"
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

// certificateNotice is how long before its expiry a certificate is reported.
const certificateNotice = 30 * 24 * time.Hour

// checkCertificates reports the merchant's certificates that expire soon or have expired.
func checkCertificates(providers []psp.Provider, now time.Time) []Finding {
	var found []Finding
	for _, provider := range providers {
		holder, ok := provider.(psp.CertificateHolder)
		if !ok {
			continue
		}
		if expiry := holder.CertificateExpiry(); !expiry.IsZero() && expiry.Sub(now) < certificateNotice {
			found = append(found, ProviderCertificateExpiring.newFinding("%s: the application certificate is valid until %s",
				provider.Name(), expiry.UTC().Format(time.RFC3339)))
		}
	}
	return found
}

// WatchCertificates logs a warning for each expiring certificate. It checks immediately, and then once a day until ctx
// ends.
func WatchCertificates(ctx context.Context, providers []psp.Provider, log *slog.Logger) {
	for {
		for _, finding := range checkCertificates(providers, time.Now()) {
			log.WarnContext(ctx, "a provider certificate needs renewal", "certificate", finding.What, "action", finding.Do)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(24 * time.Hour):
		}
	}
}

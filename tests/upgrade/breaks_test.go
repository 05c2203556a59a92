//go:build slow

package upgrade

// intendedBreaks has a pattern for the public names of each break in the changelog. Empty it after a release.
var intendedBreaks = []string{
	`^sql guard\.(begin_request|finish_request|unclaim|pin_claim) `,
	`^call \d+ .* FROM guard\.claim\('s', 'doubt', .*: claimed recovered$`, // It now needs p_recovers.
	`^(flag|default) payonce (serve|proxy) --data-dir `,
	`^http /metrics `,
	`^http /v1/stock/\{sku\} put parameter header Idempotency-Key `,   // It is now required.
	`^http /v1/.* 422 application/problem\+json retry const new_key$`, // It now says never.
}

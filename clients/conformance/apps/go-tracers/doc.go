// Package tracers tests the Go package with OpenTelemetry, Sentry and Datadog, which the package must not require.
// All spans stay in memory. The conformance suite runs it with a DATABASE_URL.
package tracers

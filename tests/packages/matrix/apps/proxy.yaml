# The proxy's routes in the fault matrix. Its upstream is the Go app.
service: upstream
defaults: {scope: "fixed:shop", lease: 4s, timeout: 5m}
routes:
  # The Go package guards this route, so the upstream really de-duplicates keys.
  - {path: /routes/recovers, upstream_idempotent: true}

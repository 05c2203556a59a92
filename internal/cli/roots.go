package cli

// TLS connections to providers and databases need root certificates. This import embeds them for systems that have
// none, such as a container image built FROM scratch.
import _ "golang.org/x/crypto/x509roots/fallback"

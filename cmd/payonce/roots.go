package main

// TLS to providers and databases needs root certificates, which an image built from scratch lacks.
import _ "golang.org/x/crypto/x509roots/fallback"

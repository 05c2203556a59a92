package alipay

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // Alipay's number of a certificate is an MD5; nothing rests on it
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	sdk "github.com/smartwalle/alipay/v3"
)

// certificates holds the certificates of an application that uses Alipay's certificate mode
// (docs.open.alipay.com/291/twngcd).
type certificates struct {
	client *sdk.Client
	roots  []*x509.Certificate
	expiry time.Time // of the application's certificate
	// configured is Alipay's certificate from the configuration. issuers are the other certificates in that
	// file.
	configured *x509.Certificate
	issuers    []*x509.Certificate

	mu    sync.Mutex // guards what follows
	known map[string]bool
	// asked is when a webhook last triggered a certificate download.
	asked time.Time
}

// downloadInterval is the minimum time between two downloads that webhooks trigger, because anybody can send a webhook
// that names an unknown certificate. A real webhook that is refused meanwhile is not lost, because Alipay resends it.
const downloadInterval = 10 * time.Second

func loadCertificates(client *sdk.Client, config Config) (*certificates, error) {
	own, alipays, roots := readCertificates(config.AppCert), readCertificates(config.AlipayCert), readCertificates(config.RootCert)
	private, err := privateKey(config.PrivateKey)
	switch {
	case err != nil:
		return nil, errors.New("alipay: the private key is not an RSA key in PKCS#1 or PKCS#8")
	case len(own) == 0:
		return nil, errors.New("alipay: the application's certificate is not one in PEM (appCertPublicKey_….crt)")
	case !private.PublicKey.Equal(own[0].PublicKey):
		return nil, errors.New("alipay: the application's certificate is for another private key")
	case len(alipays) == 0 || !isRSA(alipays[0]):
		return nil, errors.New("alipay: Alipay's certificate is not one in PEM (alipayCertPublicKey_RSA2.crt)")
	case private.PublicKey.Equal(alipays[0].PublicKey):
		return nil, errors.New("alipay: Alipay's certificate is the application's own: take alipayCertPublicKey_RSA2.crt")
	case len(roots) == 0:
		return nil, errors.New("alipay: Alipay's root certificates are not PEM (alipayRootCert.crt)")
	}
	if err := errors.Join(
		client.LoadAppCertPublicKey(config.AppCert), client.LoadAlipayCertPublicKey(config.AlipayCert), client.LoadAliPayRootCert(config.RootCert),
	); err != nil {
		return nil, fmt.Errorf("alipay: load the certificates: %w", err)
	}
	return &certificates{
		client: client, roots: roots, expiry: own[0].NotAfter,
		configured: alipays[0], issuers: alipays[1:], known: map[string]bool{certificateSN(alipays[0]): true},
	}, nil
}

// CertificateExpiry implements psp.CertificateHolder.
func (p *Provider) CertificateExpiry() time.Time {
	if p.certificates == nil {
		return time.Time{}
	}
	return p.certificates.expiry
}

func isRSA(certificate *x509.Certificate) bool {
	_, ok := certificate.PublicKey.(*rsa.PublicKey)
	return ok
}

// readCertificates parses PEM text. It skips certificates that Go cannot parse, such as the SM2 certificates among
// Alipay's roots.
func readCertificates(text string) []*x509.Certificate {
	var found []*x509.Certificate
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			found = append(found, certificate)
		}
	}
	return found
}

// certificateSN computes the identifier that Alipay calls a certificate's SN.
func certificateSN(certificate *x509.Certificate) string {
	sum := md5.Sum([]byte(certificate.Issuer.String() + certificate.SerialNumber.String())) //nolint:gosec // see the import
	return hex.EncodeToString(sum[:])
}

// ensureLoaded downloads Alipay's certificate with this SN and passes it to the SDK, unless it is already
// known. Alipay switches to a new certificate every few years.
func (c *certificates) ensureLoaded(ctx context.Context, number string) error {
	c.mu.Lock()
	known := number == "" || c.known[number]
	c.mu.Unlock()
	if known {
		return nil
	}
	response, err := c.client.CertDownload(context.WithValue(ctx, downloading{}, true), sdk.CertDownload{AliPayCertSN: number})
	if err != nil {
		return fmt.Errorf("alipay: download certificate %.40q: %w", number, err)
	}
	if response == nil || response.AliPayCertContent == "" {
		return fmt.Errorf("alipay: there is no certificate %.40q", number)
	}
	content, err := base64.StdEncoding.DecodeString(response.AliPayCertContent)
	if err != nil {
		return errors.New("alipay: a downloaded certificate is not base64")
	}
	if err := c.check(readCertificates(string(content)), number, time.Now()); err != nil {
		return err
	}
	if err := c.client.LoadAlipayCertPublicKey(string(content)); err != nil {
		return fmt.Errorf("alipay: load a downloaded certificate: %w", err)
	}
	c.mu.Lock()
	c.known[number] = true
	c.mu.Unlock()
	return nil
}

// check verifies a downloaded certificate, chain[0]. Its SN (Alipay's ID for a certificate) must equal number. If it
// has the same public key as the configured certificate, it is accepted. Otherwise it must meet three conditions:
//   - It has the same name as the configured one. A valid chain is not enough, because every merchant's certificate
//     also chains to Alipay's roots.
//   - Its issuer is signed directly by a root. With longer chains, a merchant could use its own certificate to sign
//     one in Alipay's name.
//   - Both it and its issuer are within their validity periods.
func (c *certificates) check(chain []*x509.Certificate, number string, now time.Time) error {
	switch {
	case len(chain) == 0 || !isRSA(chain[0]) || certificateSN(chain[0]) != number:
		return fmt.Errorf("alipay: the download for certificate %.40q is another one", number)
	case c.configured.PublicKey.(*rsa.PublicKey).Equal(chain[0].PublicKey):
		return nil // a renewal usually keeps the key
	case chain[0].Subject.CommonName != c.configured.Subject.CommonName:
		return fmt.Errorf("alipay: the new certificate is for %q, not for %q", chain[0].Subject.CommonName, c.configured.Subject.CommonName)
	}
	issuer := signer(slices.Concat(chain[1:], c.issuers), chain[0])
	if issuer == nil || signer(c.roots, issuer) == nil {
		return errors.New("alipay: no root certificate vouches for the new certificate")
	}
	for _, each := range []*x509.Certificate{chain[0], issuer} {
		if now.Before(each.NotBefore) || now.After(each.NotAfter) {
			return fmt.Errorf("alipay: the certificate of %q is not valid today", each.Subject.CommonName)
		}
	}
	return nil
}

// signer returns the certificate in the list that issued the given one, or nil if there is none. crypto/x509's own
// verification cannot be used: it requires an issuer to be marked as a CA, and Alipay's issuers are not.
func signer(among []*x509.Certificate, signed *x509.Certificate) *x509.Certificate {
	for _, candidate := range among {
		if bytes.Equal(candidate.RawSubject, signed.RawIssuer) && candidate != signed &&
			candidate.CheckSignature(signed.SignatureAlgorithm, signed.RawTBSCertificate, signed.Signature) == nil {
			return candidate
		}
	}
	return nil
}

// ensureLoadedForWebhook is ensureLoaded with a rate limit on downloads, because the webhook has not been
// verified yet.
func (c *certificates) ensureLoadedForWebhook(ctx context.Context, notificationsNumber string) error {
	c.mu.Lock()
	wait := !c.known[notificationsNumber] && time.Since(c.asked) < downloadInterval
	if !c.known[notificationsNumber] && !wait {
		c.asked = time.Now()
	}
	c.mu.Unlock()
	if wait {
		return errors.New("alipay: the certificate is unknown, and another one was looked up a moment ago; will try again later")
	}
	return c.ensureLoaded(ctx, notificationsNumber)
}

// certificateError reports that the certificate for verifying a response could not be downloaded. It does not wrap the
// download's error. That error may be ErrUnsent, which would wrongly suggest that the charge itself was not sent.
type certificateError string

func (e certificateError) Error() string { return string(e) }

// downloading is the context key that marks a certificate download, whose response needs no certificate.
type downloading struct{}

// prepared is a transport that loads a response's signing certificate, with ensureLoaded, before the SDK verifies the
// response. Otherwise the SDK would download an unknown certificate itself, and trust it without any check.
type prepared struct {
	certificates *certificates
	next         http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (p *prepared) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := p.next.RoundTrip(request)
	if err != nil || request.Context().Value(downloading{}) != nil {
		return response, err
	}
	body, err := io.ReadAll(response.Body)
	_ = response.Body.Close()
	if err != nil {
		return nil, fmt.Errorf("read the response: %w", err)
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	var reported struct {
		Number string `json:"alipay_cert_sn"`
	}
	if json.Unmarshal(body, &reported) == nil {
		if err := p.certificates.ensureLoaded(request.Context(), reported.Number); err != nil {
			return nil, certificateError(err.Error())
		}
	}
	return response, nil
}

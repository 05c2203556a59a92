package psptest

import (
	"cmp"
	"crypto/md5" //nolint:gosec // Alipay's number of a certificate is an MD5
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"math/big"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/pspsim"
)

// AlipayCertificates are the files that Alipay issues to an application that uses certificates instead of a plain key
// pair. The field App certifies the merchant's public key, and the field Alipay certifies Alipay's public key.
// NewAlipayCertificates takes both keys from its argument.
type AlipayCertificates struct {
	// App holds the file appCertPublicKey_….crt, Alipay holds alipayCertPublicKey_RSA2.crt, and Root holds
	// alipayRootCert.crt.
	App, Alipay, Root string

	root, issuer, merchant authority
	seller                 string

	mu sync.Mutex
	// current identifies the certificate that Alipay signs with, by its SN (see alipayNumber). The map "all" holds the
	// certificates that can be downloaded, by SN.
	current string
	all     map[string]string
	keys    map[string]*rsa.PrivateKey
	app     string
}

const (
	keyBits    = 2048
	rootName   = "Simulated Certification Authority R1"
	issuerName = "Simulated Certification Authority Class 2 R1"
)

type authority struct {
	key         *rsa.PrivateKey
	certificate *x509.Certificate
	text        string
}

// NewAlipayCertificates generates the certificates for the given keys.
func NewAlipayCertificates(keys *pspsim.Keys) (*AlipayCertificates, error) {
	c := &AlipayCertificates{all: map[string]string{}, keys: map[string]*rsa.PrivateKey{}, seller: keys.AlipaySellerID}
	merchant, platform := keys.AlipayKeyPairs()
	var err error
	if c.root, err = newAuthority(rootName, nil); err != nil {
		return nil, err
	}
	if c.issuer, err = newAuthority(issuerName, &c.root); err != nil {
		return nil, err
	}
	own, _, err := c.issuer.issue("app-"+keys.AlipayAppID, &merchant.PublicKey)
	if err != nil {
		return nil, err
	}
	own.key, own.text = merchant, own.text+c.issuer.text
	c.merchant = own
	c.App, c.app, c.Root = own.text, alipayNumber(own.certificate), c.root.text
	if c.Alipay, err = c.renew(platform, c.issuer, c.seller); err != nil {
		return nil, err
	}
	return c, nil
}

// Renewal is a way in which Alipay's certificate can be replaced.
type Renewal int

// These are the kinds of renewal. SameKey keeps the key, as the real Alipay does. AnotherKey has a new key, and is
// valid too because its certificate chains to the root. A client must reject the other three.
const (
	SameKey Renewal = iota
	AnotherKey
	// AnotherMerchant is a certificate whose subject is not Alipay.
	AnotherMerchant
	// AnotherRoot is a certificate from a fake authority with the same name as the real one.
	AnotherRoot
	// AnotherSigner is a certificate that a merchant issued in Alipay's name. It still chains to Alipay's root,
	// through the merchant's own certificate.
	AnotherSigner
)

// Renew makes Alipay sign with a new certificate from now on. The application has to
// download that certificate.
func (c *AlipayCertificates) Renew(renewal Renewal) error {
	c.mu.Lock()
	key := c.keys[c.current]
	c.mu.Unlock()
	issuer, seller := c.issuer, c.seller
	var err error
	if renewal != SameKey {
		if key, err = rsa.GenerateKey(rand.Reader, keyBits); err != nil {
			return fmt.Errorf("make a key: %w", err)
		}
	}
	switch renewal {
	case AnotherMerchant:
		seller = "2088000000000009"
	case AnotherRoot:
		root, err := newAuthority(rootName, nil)
		if err != nil {
			return err
		}
		if issuer, err = newAuthority(issuerName, &root); err != nil {
			return err
		}
	case AnotherSigner:
		issuer = c.merchant
	case SameKey, AnotherKey:
	}
	_, err = c.renew(key, issuer, seller)
	return err
}

func (c *AlipayCertificates) renew(key *rsa.PrivateKey, issuer authority, seller string) (string, error) {
	made, number, err := issuer.issue("支付宝(中国)网络技术有限公司-"+seller, &key.PublicKey)
	if err != nil {
		return "", err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current, c.keys[number], c.all[number] = number, key, made.text+issuer.text
	return c.all[number], nil
}

// Signer returns the SN and the key of the certificate that Alipay signs with.
func (c *AlipayCertificates) Signer() (number string, key *rsa.PrivateKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current, c.keys[c.current]
}

// Numbers returns the SNs of the application's certificate and of the root.
func (c *AlipayCertificates) Numbers() (app, root string) {
	return c.app, alipayNumber(c.root.certificate)
}

// Find returns the certificate of Alipay's that has this SN, or "".
func (c *AlipayCertificates) Find(number string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.all[number]
}

// newAuthority creates a certificate authority. As at Alipay, an intermediate authority is
// not marked as a CA.
func newAuthority(name string, by *authority) (authority, error) {
	key, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		return authority{}, fmt.Errorf("make a key: %w", err)
	}
	if by == nil {
		by = &authority{key: key}
	}
	made, _, err := by.issue(name, &key.PublicKey)
	made.key = key
	return made, err
}

// issue signs a certificate. If the authority has no certificate yet, the new one is
// self-signed.
func (a authority) issue(name string, key *rsa.PublicKey) (made authority, number string, err error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return made, "", fmt.Errorf("make a serial number: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: serial, SignatureAlgorithm: x509.SHA256WithRSA, KeyUsage: x509.KeyUsageDigitalSignature,
		Subject:   pkix.Name{CommonName: name, OrganizationalUnit: []string{"Alipay"}, Organization: []string{"Simulated"}, Country: []string{"CN"}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(5, 0, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, cmp.Or(a.certificate, template), key, a.key)
	if err != nil {
		return made, "", fmt.Errorf("make a certificate: %w", err)
	}
	made.text = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	if made.certificate, err = x509.ParseCertificate(der); err != nil {
		return made, "", fmt.Errorf("read a certificate: %w", err)
	}
	return made, alipayNumber(made.certificate), nil
}

// alipayNumber returns the SN by which Alipay identifies a certificate: the MD5 hash of its issuer and serial
// number (docs.open.alipay.com/291/twngcd).
func alipayNumber(certificate *x509.Certificate) string {
	name := certificate.Issuer
	text := "CN=" + name.CommonName + ",OU=" + name.OrganizationalUnit[0] + ",O=" + name.Organization[0] + ",C=" + name.Country[0]
	sum := md5.Sum([]byte(text + certificate.SerialNumber.String())) //nolint:gosec // see the import
	return hex.EncodeToString(sum[:])
}

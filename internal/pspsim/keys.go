package pspsim

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/payonce/payonce/internal/config/textfile"
)

// Keys are both sides' development keys: the merchant's own and the providers'. They
// are generated on first use and work only with the simulator. Private keys are
// PKCS#8 and public keys PKIX, both in PEM.
type Keys struct {
	// These are the settings of the Alipay adapter.
	AlipayAppID              string
	AlipaySellerID           string
	AlipayMerchantPrivateKey string
	AlipayPublicKey          string

	// These are the settings of the WeChat Pay adapter. The merchant verifies with
	// WeChat Pay's public key, not with platform certificates.
	WeChatAppID              string
	WeChatMchID              string
	WeChatMerchantSerial     string // of the merchant's certificate
	WeChatMerchantPrivateKey string
	WeChatAPIv3Key           string // 32 bytes
	WeChatPublicKeyID        string // PUB_KEY_ID_…
	WeChatPublicKey          string

	// These are the settings of the Stripe adapter.
	StripeSecretKey     string // sk_test_…
	StripeWebhookSecret string // whsec_…

	// These are the settings of the 2C2P adapter. The secret key signs payment
	// requests and webhooks. The RSA keys are for payment maintenance, where each
	// side signs with its own key and encrypts to the other side's.
	TwoCTwoPMerchantID         string
	TwoCTwoPSecretKey          string
	TwoCTwoPMerchantPrivateKey string
	TwoCTwoPPublicKey          string

	alipayMerchant, alipayPlatform     *rsa.PrivateKey
	wechatMerchant, wechatPlatform     *rsa.PrivateKey
	twoctwopMerchant, twoctwopPlatform *rsa.PrivateKey
}

const keyBits = 2048

// keyFile is one file in the key folder. It holds an RSA key, or a secret that
// consists of a prefix and random hexadecimal digits.
type keyFile struct {
	name   string
	rsa    func(*Keys) **rsa.PrivateKey
	secret func(*Keys) *string
	prefix string
}

// secretBytes gives secrets of 32 hexadecimal digits, the length that WeChat Pay
// requires of an APIv3 key (pay.weixin.qq.com/doc/v3/merchant/4012071382).
const secretBytes = 16

var keyFiles = []keyFile{
	{name: "alipay-merchant.pem", rsa: func(k *Keys) **rsa.PrivateKey { return &k.alipayMerchant }},
	{name: "alipay-platform.pem", rsa: func(k *Keys) **rsa.PrivateKey { return &k.alipayPlatform }},
	{name: "wechat-merchant.pem", rsa: func(k *Keys) **rsa.PrivateKey { return &k.wechatMerchant }},
	{name: "wechat-platform.pem", rsa: func(k *Keys) **rsa.PrivateKey { return &k.wechatPlatform }},
	{name: "2c2p-merchant.pem", rsa: func(k *Keys) **rsa.PrivateKey { return &k.twoctwopMerchant }},
	{name: "2c2p-platform.pem", rsa: func(k *Keys) **rsa.PrivateKey { return &k.twoctwopPlatform }},
	{name: "wechat-api-v3-key.txt", secret: func(k *Keys) *string { return &k.WeChatAPIv3Key }},
	{name: "stripe-secret-key.txt", secret: func(k *Keys) *string { return &k.StripeSecretKey }, prefix: "sk_test_"},
	{name: "stripe-webhook-secret.txt", secret: func(k *Keys) *string { return &k.StripeWebhookSecret }, prefix: "whsec_"},
	{name: "2c2p-secret-key.txt", secret: func(k *Keys) *string { return &k.TwoCTwoPSecretKey }},
}

// NewKeys generates keys in memory, without storing them.
func NewKeys() (*Keys, error) {
	return collectKeys(keyFile.generate)
}

// SharedKeys returns the same keys to every caller in this process, since generating
// RSA keys is slow. Callers must not change them.
var SharedKeys = sync.OnceValues(NewKeys)

// LoadOrCreateKeys reads the keys in a folder and generates the missing ones.
// Processes that call it concurrently all get the same keys. It also writes the
// providers' public keys to files, for a server that reads its keys from files.
func LoadOrCreateKeys(dir string) (*Keys, error) {
	err := os.MkdirAll(filepath.Dir(dir), 0o755) //nolint:gosec // PostgreSQL's account has its folder beside this one
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return nil, fmt.Errorf("make the folder of the development keys: %w", err)
	}
	keys, err := collectKeys(func(f keyFile) ([]byte, error) { return f.loadOrCreate(dir) })
	if err != nil {
		return nil, err
	}
	return keys, keys.writePublic(dir)
}

func (k *Keys) writePublic(dir string) error {
	for name, key := range map[string]string{
		"alipay-public.pem": k.AlipayPublicKey, "wechat-public.pem": k.WeChatPublicKey, "2c2p-public.pem": k.TwoCTwoPPublicKey,
	} {
		temporary, err := writeTemporary(dir, []byte(key))
		if err != nil {
			return err
		}
		if err := os.Rename(temporary, filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("put a provider's public key in place: %w", err)
		}
	}
	return nil
}

// collectKeys gets the content of all key files concurrently, because generating an
// RSA key is slow.
func collectKeys(content func(keyFile) ([]byte, error)) (*Keys, error) {
	keys := &Keys{
		AlipayAppID: "2021000000000001", AlipaySellerID: "2088000000000002",
		WeChatAppID: "wx0000000000000001", WeChatMchID: "1900000001",
		TwoCTwoPMerchantID: "JT01",
	}
	problems := make([]error, len(keyFiles))
	var parts sync.WaitGroup
	for i, file := range keyFiles {
		parts.Go(func() {
			text, err := content(file)
			if err == nil {
				err = file.parse(keys, text)
			}
			problems[i] = err
		})
	}
	parts.Wait()
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	return keys, keys.encode()
}

// encode sets the fields that are derived from the parsed keys.
func (k *Keys) encode() error {
	var problems []error
	private := func(key *rsa.PrivateKey) string {
		text, err := privatePEM(key)
		problems = append(problems, err)
		return string(text)
	}
	public := func(key *rsa.PrivateKey) string {
		text, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
		problems = append(problems, err)
		return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: text}))
	}
	k.AlipayMerchantPrivateKey, k.AlipayPublicKey = private(k.alipayMerchant), public(k.alipayPlatform)
	k.WeChatMerchantPrivateKey, k.WeChatPublicKey = private(k.wechatMerchant), public(k.wechatPlatform)
	k.TwoCTwoPMerchantPrivateKey, k.TwoCTwoPPublicKey = private(k.twoctwopMerchant), public(k.twoctwopPlatform)

	digits := strings.ToUpper(fingerprint(public(k.wechatMerchant)))
	k.WeChatMerchantSerial = digits[:40]
	k.WeChatPublicKeyID = "PUB_KEY_ID_" + strings.ToUpper(fingerprint(k.WeChatPublicKey))[:32]
	if err := errors.Join(problems...); err != nil {
		return fmt.Errorf("encode the development keys: %w", err)
	}
	return nil
}

// fingerprint hashes its parts, so that equal inputs always give the same result.
func fingerprint(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\n")))
	return hex.EncodeToString(sum[:])
}

// generate makes the content of a new key file.
func (f keyFile) generate() ([]byte, error) {
	if f.rsa != nil {
		key, err := rsa.GenerateKey(rand.Reader, keyBits)
		if err != nil {
			return nil, fmt.Errorf("make the development key %s: %w", f.name, err)
		}
		return privatePEM(key)
	}
	return []byte(f.prefix + randomHex(secretBytes) + "\n"), nil
}

// parse reads the content of a key file into the matching field of keys.
func (f keyFile) parse(keys *Keys, content []byte) error {
	if f.rsa != nil {
		key, err := parsePrivate(content)
		if err != nil {
			return fmt.Errorf("development key %s %w: remove the file to get a new one", f.name, err)
		}
		*f.rsa(keys) = key
		return nil
	}
	secret := strings.TrimSpace(string(content))
	if len(secret) != len(f.prefix)+2*secretBytes || !strings.HasPrefix(secret, f.prefix) {
		return fmt.Errorf("development key %s is not %q and %d hexadecimal digits: remove the file to get a new one",
			f.name, f.prefix, 2*secretBytes)
	}
	*f.secret(keys) = secret
	return nil
}

// loadOrCreate reads the key file, or creates it if it is missing. The new file is
// put in place by a hard link, which never replaces a file. If two processes race,
// one creates the key and the other reads the complete file.
func (f keyFile) loadOrCreate(dir string) ([]byte, error) {
	path := filepath.Join(dir, f.name)
	content, err := textfile.Read(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return content, wrapped(err, "read a development key")
	}
	fresh, err := f.generate()
	if err != nil {
		return nil, err
	}
	temporary, err := writeTemporary(dir, fresh)
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(temporary) }()
	if err := os.Link(temporary, path); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("put a development key in place: %w", err)
	}
	content, err = textfile.Read(path)
	return content, wrapped(err, "read a development key")
}

func writeTemporary(dir string, content []byte) (string, error) {
	file, err := os.CreateTemp(dir, ".new-key-") // made with mode 0600
	if err != nil {
		return "", fmt.Errorf("write a development key: %w", err)
	}
	_, err = file.Write(content)
	if err := errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(file.Name())
		return "", fmt.Errorf("write a development key: %w", err)
	}
	return file.Name(), nil
}

func wrapped(err error, doing string) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", doing, err)
}

func privatePEM(key *rsa.PrivateKey) ([]byte, error) {
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode a private key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}), nil
}

func parsePrivate(content []byte) (*rsa.PrivateKey, error) {
	block, _ := pem.Decode(content)
	if block == nil {
		return nil, errors.New("is not PEM")
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, errors.New("is not PKCS#8")
	}
	key, ok := parsed.(*rsa.PrivateKey)
	if !ok {
		return nil, errors.New("is not an RSA key")
	}
	return key, nil
}

// randomHex returns the given number of random bytes in hexadecimal. crypto/rand
// never fails.
func randomHex(bytes int) string {
	random := make([]byte, bytes)
	_, _ = rand.Read(random)
	return hex.EncodeToString(random)
}

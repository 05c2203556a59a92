package merchants_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"github.com/payonce/payonce/internal/merchants"
)

const file = `merchants: # 商户
  tea:
    number_prefix: 007
    webhook: {url: "https://tea.example/?token=hush", secret_file: keys\tea.whsec}
    providers:
      stripe: &account
        secret_key: sk_test_hush
        webhook_secret: whsec_hush
  1001:
    number_prefix: c
    providers:
      stripe: {<<: *account, webhook_secret: whsec_hush2}
`

// loader returns a function that writes a merchants file and loads it. The file's folder contains a webhook secret,
// and the environment configures a shared Stripe account.
func loader(t *testing.T) func(text string) (merchants.Set, error) {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "keys"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "keys", "tea.whsec"), []byte("\ufeffwhsec_"+strings.Repeat("hush", 8)+"\r\n"), 0o600))
	env := map[string]string{"PAYONCE_STRIPE_SECRET_KEY": "sk_test_shared", "PAYONCE_STRIPE_WEBHOOK_SECRET": "whsec_shared"}
	source := merchants.Source{Path: filepath.Join(dir, "merchants.yaml"), Env: func(name string) string { return env[name] }, NumberPrefix: new("")}
	return func(text string) (merchants.Set, error) {
		require.NoError(t, os.WriteFile(source.Path, []byte(text), 0o600))
		return source.Load()
	}
}

func TestFileAsEditorsSaveIt(t *testing.T) {
	t.Parallel()
	load := loader(t)
	for _, saved := range []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM, simplifiedchinese.GBK,
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		for _, variant := range []string{file, strings.ReplaceAll(file, "\n", "\r\n"), strings.TrimSpace(file), "---\n" + file + "---\n"} {
			text, err := saved.NewEncoder().String(variant)
			require.NoError(t, err)
			set, err := load(text)
			require.NoError(t, err, saved)
			require.Len(t, set.Accounts(), 2)
			require.Equal(t, "007", set["tea"].NumberPrefix)
			require.NotZero(t, set["tea"].Webhook)
			require.Zero(t, set["1001"].Webhook)
			require.Contains(t, set.Accounts()["1001"].Providers, "stripe")
		}
	}
}

func TestBadFileIsRejectedWithLineAndCause(t *testing.T) {
	t.Parallel()
	load := loader(t)
	for _, c := range []struct{ old, changed, want string }{
		{file, "", "line 1: the file lists no merchants"},
		{file, "merchants:\n", "line 1: the file lists no merchants"},
		{file, "merchants: [tea]", "line 1: merchants: expected a mapping"},
		{file, "merchants: {tea: {}}", "line 1: merchants.tea: providers is missing"},
		{file, file + "---\n" + file, "line 14: top level: a second YAML document"},
		{"    providers", "\tproviders", "line 5 is indented with a tab"},
		{file, "```yaml\n" + file, "line 1 is a Markdown fence"},
		{`keys\tea.whsec`, `"keys\shop.whsec"`, "yaml: line 4: found unknown escape character: put text with a backslash"},
		{"1001", "tea", "line 9: merchants.tea: already defined in line 2"},
		{"1001", "webhook", "line 9: merchants.webhook: a merchant's name"},
		{"1001", "\xb2\xe8", "not UTF-8"},
		{"007", "a-b", "line 3: merchants.tea.number_prefix: expected at most 10"},
		{"007", "C1", "line 12: merchants.1001.providers.stripe: this account is shared with tea"},
		{"007", "", "shared with tea"},
		{"sk_test_hush", "sk_test_shared", "line 6: merchants.tea.providers.stripe: this account is shared with the environment"},
		{"https:", "ftp:", "line 4: merchants.tea.webhook: the address is not a URL"},
		{`keys\tea.whsec`, "whsec_hush", "line 4: merchants.tea.webhook.secret_file: no such file"},
		{"stripe", "paypal", "line 6: merchants.tea.providers.paypal: unknown key"},
		{"secret_key", "secretkey", "line 7: merchants.tea.providers.stripe.secretkey: unknown key"},
		{": whsec_hush2", ":whsec_hush2", "line 12: merchants.1001.providers.stripe.webhook_secret: unknown key"},
		{"sk_test_hush", "", "line 6: merchants.tea.providers.stripe: secret_key or secret_key_file is needed"},
		{file, file + "      wechat: {notify_url: 'https://pay.example/webhooks/wechat'}", "notify_url must end with /webhooks/wechat/1001"},
	} {
		_, err := load(strings.Replace(file, c.old, c.changed, 1))
		require.ErrorContains(t, err, c.want)
		require.NotContains(t, err.Error(), "hush")
	}
}

func TestDamagedFileLoadsWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	load, random := loader(t), rand.New(rand.NewPCG(1, 2))
	const damage = "\x00\t\n :{}[]&*!?-#'\"<~|\xff"
	for range 500 {
		text := []byte(file)
		text[random.IntN(len(text))] = damage[random.IntN(len(damage))]
		set, err := load(string(text))
		require.Equal(t, err != nil, set == nil, "%s", text)
		for name, merchant := range set {
			require.Len(t, merchant.Providers, 1, "%s in %s", name, text)
		}
	}
}

//go:build slow

package shops

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
	"github.com/payonce/payonce/internal/testkit/tier"
)

// buy is what a buyer does in the tutorial's shop. The buyer never returns to the shop, whose order page would ship the
// order too.
const buy = `order=$(curl -fsS -X POST "http://127.0.0.1:8000/orders?sku=tea" | tr -d '"')
	curl -fsS -X POST "http://127.0.0.1:8000/orders/$order/pay?provider=$provider" -H 'Idempotency-Key: key-1'`

// Each provider's path through docs/going-live.md runs with the roles and settings that the page prints.
func TestGoingLive(t *testing.T) {
	t.Parallel()
	bin := buildPrograms(t)
	for _, path := range []string{"Stripe", "Alipay", "WeChat Pay", "2C2P", "The simulator"} {
		t.Run(path, func(t *testing.T) {
			r := newReader(t, bin)
			r.follow(r.prepareChecklist(path))

			r.requireOneShipment()
			r.requireSecretsArePrivate()
			require.Contains(t, r.readFile("service.log"), r.server, "the service has started")
			require.NotContains(t, r.readFile("shop.log"), " 401 ")
			require.Contains(t, r.readFile("doctor.log"), "provider_works")
			require.Regexp(t, `passed +merchant webhook`, r.readFile("verify.log"))
			var report struct{ Findings []struct{ Code string } }
			require.NoError(t, json.Unmarshal([]byte(r.readFile("doctor.json")), &report))
			for _, finding := range report.Findings {
				require.Contains(t, finding.Code, "pg_cron", "a healthy installation has no other finding")
			}
		})
	}
}

// The checklist ships an order although no provider's webhook arrives, if its reader follows the FAQ.
func TestSandboxWithoutAPublicAddress(t *testing.T) {
	t.Parallel()
	bin := buildPrograms(t)
	for _, path := range []string{"Alipay", "Stripe", "2C2P"} {
		if !tier.Includes(path == "Alipay") {
			continue
		}
		t.Run(path, func(t *testing.T) {
			r := newReader(t, bin)
			r.isUnreachable = true
			page := regexp.MustCompile(`(?m)^.*_NOTIFY_URL=.*\n`).ReplaceAllString(r.prepareChecklist(path), "")
			page = regexp.MustCompile(`(?s)\n## 7\. .*?\n`+"```sh\norder=").ReplaceAllString(page, "\n```sh\norder=")
			page, _, _ = strings.Cut(page, "\n## 9. ")
			r.follow(page)
			r.requireOneShipment()
			require.NotContains(t, r.readFile("serve.log"), "/webhooks/")
		})
	}
}

func TestPagesOnPayonceDev(t *testing.T) {
	t.Parallel()
	bin := buildPrograms(t)
	testingPage := readPage(t, "docs/testing.md")
	start := regexp.MustCompile("(?s)```sh\n.*?```\n").FindString(testingPage)
	stripePage := start + readPage(t, "docs/psp/stripe.md")
	for name, page := range map[string]string{"testing": testingPage, "stripe": stripePage} {
		t.Run(name, func(t *testing.T) {
			r := newReader(t, bin)
			r.env = append(r.env, "PAYONCE_DATABASE_URL="+pgtest.Empty(t).URL)
			r.follow(page)
		})
	}
}

func buildPrograms(t *testing.T) (path string) {
	bin := t.TempDir()
	_, err := process.Run(t.Context(), root, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", bin, "./cmd/pspsim")
	require.NoError(t, err)
	return filepath.Dir(servertest.Build(t)) + ":" + bin
}

func formatStep(commands string) string { return "\n```sh\n" + commands + "\n```\n" }

// reader follows a page in an empty folder, with free ports in place of the page's addresses.
type reader struct {
	t                              *testing.T
	folder                         string
	server, simulator, shopAddress string
	env                            []string
	// public maps the page's public addresses to local ones.
	public []string
	// isUnreachable keeps the provider's webhooks away.
	isUnreachable bool
	// shopURL is the database of the checklist's shop, and machine is the folder that stands for the root directory.
	shopURL, machine string
}

func newReader(t *testing.T, bin string) *reader {
	r := &reader{t: t, folder: t.TempDir()}
	for _, address := range []*string{&r.server, &r.simulator, &r.shopAddress} {
		var err error
		*address, err = freeport.Address(t.Context())
		require.NoError(t, err)
	}
	r.env = []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"), "PAYONCE_LISTEN=" + r.server, "PAYONCE_SIM_LISTEN=" + r.simulator,
	}
	r.public = []string{"https://pay.example", "http://" + r.server, "https://shop.example", "http://" + r.shopAddress}
	return r
}

func (r *reader) writeFile(name, content string) {
	require.NoError(r.t, os.WriteFile(filepath.Join(r.folder, name), []byte(content), 0o600))
}

// readFile reads a file in the folder that the checklist has made.
func (r *reader) readFile(name string) string {
	content, err := os.ReadFile(filepath.Join(r.folder, "payonce-setup", name))
	require.NoError(r.t, err)
	return string(content)
}

func (r *reader) follow(page string) {
	_, shopPort, _ := strings.Cut(r.shopAddress, ":")
	r.writeFile("page.md", strings.NewReplacer(append(r.public,
		"--port 8000", "--port "+shopPort,
		"127.0.0.1:8080", r.server, "127.0.0.1:9090", r.simulator, "127.0.0.1:8000", r.shopAddress,
	)...).Replace(page))
	script, err := filepath.Abs(root + "scripts/follow-page.sh")
	require.NoError(r.t, err)
	shell := exec.CommandContext(r.t.Context(), script, "page.md")
	shell.Dir, shell.Env = r.folder, r.env
	output, err := shell.CombinedOutput()
	require.NoError(r.t, err, "%s", output)
}

// prepareChecklist does what the checklist describes in words, and returns the page with only one provider's section.
func (r *reader) prepareChecklist(path string) string {
	page := readPage(r.t, "docs/going-live.md")
	r.createDatabases(page)
	r.installShop()
	before, rest, _ := strings.Cut(page, "\n### ")
	sections, after, _ := strings.Cut("\n### "+rest, "\n## ")
	_, section, found := strings.Cut(sections, "\n### "+path+"\n")
	require.True(r.t, found)
	section, _, _ = strings.Cut(section, "\n### ")
	if path == "The simulator" { // The rehearsal must work without the public addresses.
		nowhere := httptest.NewServer(http.NotFoundHandler())
		r.t.Cleanup(nowhere.Close)
		r.public[1], r.public[3] = nowhere.URL, nowhere.URL
	} else {
		section = r.openAccount(section)
	}
	page = r.prepareMachine(before + section + "\n## " + after)
	for text, replacement := range map[string]string{
		// The reader saves files as an editor does, with the terminal's umask.
		"\n## 1. ": formatStep(`for f in ../*.*; do cat "$f" >"${f#../}"; done`) + "\n## 1. ",
		// The image has no folder for temporary files.
		"\n## 7. ": formatStep("export TMPDIR=/nonexistent; payonce doctor --json >doctor.json") + "\n## 7. ",
		"\n## 8. ": formatStep(buy) + "\n## 8. ",
		// A new account has no statement to check, so verify may exit with 3.
		"--ask-providers\n": "--ask-providers >doctor.log\n",
		"\"$currency\"\n":   "\"$currency\" <<<yes >verify.log || [ $? = 3 ]\n",
	} {
		require.Equal(r.t, 1, strings.Count(page, text), text)
		page = strings.Replace(page, text, replacement, 1)
	}
	return formatStep("umask 022") + page
}

// createDatabases runs the page's SQL, and saves the URLs in the form that it prints for a local database.
func (r *reader) createDatabases(page string) {
	statements := regexp.MustCompile("(?s)```sql\n(.*?)```").FindStringSubmatch(page)[1]
	for _, inline := range regexp.MustCompile("`(CREATE .*?;)`").FindAllStringSubmatch(page, -1) {
		statements += inline[1] + "\n"
	}
	server, err := pgx.ParseConfig(pgtest.Server(r.t, pgtest.Durable()).URL())
	require.NoError(r.t, err)
	admin, err := pgx.ConnectConfig(r.t.Context(), server)
	require.NoError(r.t, err)
	defer func() { _ = admin.Close(r.t.Context()) }()
	for statement := range strings.Lines("ALTER ROLE payonce_app RENAME TO of_the_tests\n" + statements) {
		_, err = admin.Exec(r.t.Context(), strings.ReplaceAll(statement, "…", "secret"))
		require.NoError(r.t, err, statement)
	}
	local := strings.NewReplacer(
		"PASSWORD", "secret", "127.0.0.1:5432", net.JoinHostPort(server.Host, strconv.Itoa(int(server.Port))),
	).Replace(regexp.MustCompile("postgres://[^`]*@127[^`]*").FindString(page))
	for _, role := range []string{"owner", "server"} {
		r.writeFile(role+"-url.txt", strings.Replace(local, "owner", role, 1)+"\n")
	}
	r.shopURL = strings.NewReplacer("payonce_owner", "shop", "/payonce?", "/shop?").Replace(local)
}

func (r *reader) installShop() {
	for name, code := range readTutorialFiles(r.t, "tutorial-api.md") {
		r.writeFile(name, code)
	}
	libraries, err := installLibraries()
	require.NoError(r.t, err)
	r.env[0] = strings.Replace(r.env[0], "PATH=", "PATH="+filepath.Join(libraries, "../bin")+":", 1)
	r.env = append(r.env, "PYTHONPATH="+libraries, "DATABASE_URL="+r.shopURL)
}

func (r *reader) requireOneShipment() {
	shop, err := pgx.Connect(r.t.Context(), r.shopURL)
	require.NoError(r.t, err)
	defer func() { _ = shop.Close(r.t.Context()) }()
	var shipped int
	require.NoError(r.t, shop.QueryRow(r.t.Context(), "SELECT count(*) FROM public.shipments").Scan(&shipped))
	require.Equal(r.t, 1, shipped)
}

// openAccount starts a simulator in the provider's place. It saves the account's keys under the section's file names,
// and returns the section with the account's IDs. Only the provider's own address is added to what the page sets.
func (r *reader) openAccount(section string) string {
	_, simulator := psptest.Simulate(r.t, pspsim.Options{
		NotifyURL: "http://" + r.server, Buyer: pspsim.BuyerSoon, Quiet: r.isUnreachable,
	})
	account := psptest.Keys(r.t).Environment(simulator.URL, "")
	for name, value := range account {
		if strings.HasPrefix(value, simulator.URL) {
			r.env = append(r.env, name+"="+value)
		}
	}
	return regexp.MustCompile(`(?m)^PAYONCE_\w+=.*$`).ReplaceAllStringFunc(section, func(line string) string {
		name, value, _ := strings.Cut(line, "=")
		if secret, isFile := strings.CutSuffix(name, "_FILE"); isFile {
			r.writeFile(value, account[secret]+"\n")
		} else if account[name] != "" && !strings.HasSuffix(name, "_NOTIFY_URL") {
			return name + "=" + account[name]
		}
		return line
	})
}

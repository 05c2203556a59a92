//go:build slow

package console_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/statementtest"
)

// With -artifacts, the test keeps its screenshots.
func TestMonthInABrowser(t *testing.T) {
	t.Parallel()
	h := setup(t)
	shop := statementtest.NewShop(t, h.db)
	month := shop.RunMonth()
	b := newBrowser(t)
	address := h.server.URL + "/console/statements?month=2025-11"
	b.open(address)
	b.logIn("Ann", password)
	const differences = `document.querySelectorAll("#differ + div tbody tr").length`
	require.Equal(t, len(month.Cases)+1, eval[int](b, differences))

	b.script(fmt.Sprintf(`{
	document.querySelector("#uploading").open = true;
	const chosen = new DataTransfer();
	chosen.items.add(new File([%q], "corrected.csv"));
	document.querySelector("#file").files = chosen.files;
}`, month.Corrected))
	b.submit("#upload button")
	require.Equal(t, "The statement was imported. It overrides earlier amounts.", b.text(".notice"))
	require.Equal(t, len(month.Cases), eval[int](b, differences))
	require.Equal(t, len(month.Cases), eval[int](b, `document.querySelectorAll("svg .differs").length`))
	require.Equal(t, []string{"¥0.00", "¥0.00"}, eval[[]string](b, `[...document.querySelectorAll(".unexplained dd")].map((e) => e.textContent)`))
	for language, scheme := range map[string]string{"en": "light", "zh": "dark"} {
		b.scheme(scheme)
		b.open(address + "&lang=" + language)
		b.looksWell("the month in " + language)
		picture := b.picture(1200, eval[int64](b, "document.documentElement.scrollHeight"))
		require.NoError(t, os.WriteFile(filepath.Join(t.ArtifactDir(), "month."+language+".png"), picture, 0o600))
	}

	shop.Exec("SELECT payments.operator_resolve_case(case_id, 'Ann', 'checked') FROM payments.cases")
	b.open(address + "&lang=en")
	require.Contains(t, b.text(".answer.good"), "2025-11 is reconciled.")
	b.open(address + "&day=2025-11-03")
	b.looksWell("a day with its imports")
	b.submit("#imports a")
	b.looksWell("the question before an undo")
	b.submit("button.grave")
	require.Equal(t, 1, eval[int](b, differences), "the wrong amount is back")
	b.quiet()
}

func TestAStalledUploadMakesWayForTheNext(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	token := regexp.MustCompile(`name="form_token" value="(\w+)"`).FindStringSubmatch(ann.get("/console/statements").body)[1]
	const part = "--b\r\nContent-Disposition: form-data; name=%s\r\n\r\n%s\r\n"
	start := fmt.Sprintf(part+part, "form_token", token, "file; filename=a.csv", strings.Repeat("x", 100_000))
	stalled, sender := io.Pipe()
	defer func() { _ = sender.Close() }()
	body := io.MultiReader(strings.NewReader(start), stalled)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, h.server.URL+"/console/statements", body)
	require.NoError(t, err)
	request.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	response, err := ann.client.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusRequestTimeout, response.StatusCode)
	require.Contains(t, ann.upload(token, "name,price\n").text(), "unknown statement format")
}

//go:build slow && unix

package conformance_test

import (
	"testing"
)

func listGoTargets() []*target {
	own := []scenario{{"Go", true, checkGo}}
	return []*target{
		{name: "go", runtime: "go", pooled: true, own: own},
		{name: "go-legacy", runtime: "go", legacy: true, own: own},
	}
}

func checkGo(t *testing.T, s *target) {
	s.expect(t, newRequest("/twice"), "500", "500")
	form, upload := newRequest("/parsed").with("Content-Type", "application/x-www-form-urlencoded"), newRequest("/parsed")
	s.expect(t, form.withBody("a=1"), "204", "204 replay")
	s.expect(t, form.withBody("a=2"), "422 key_reused")
	s.expect(t, upload.withFile("b", "1"), "204", "204 replay")
	s.expect(t, upload.withFile("b", "2"), "422 key_reused")
	if !s.legacy {
		s.expect(t, newRequest("/parsed"), "500 internal_error")
	}
	s.expect(t, newRequest("/deadline"), "504", "409 outcome_unknown")
}

func TestInstallGo(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.run("go mod init shop")
	p.followReadme("go", "main.go", "", "go build; exec ./shop")
	p.checkScript("go run github.com/payonce/payonce/clients/go/cmd/payonce-guard")
	p.checkRecipe(`cd "$ROOT"; ` + p.readBlock("docs/sql.md", "-f clients/guard.sql"))
	p.run(`mkdir earlier; cd earlier; go mod init earlier
		go get github.com/payonce/payonce/examples/middleware/nethttp; go build github.com/payonce/payonce/examples/middleware/nethttp`)
}

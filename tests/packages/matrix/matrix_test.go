//go:build matrix && unix

package matrix_test

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/tier"
)

var cellsFlag = flag.String("cells", "", "run the cells whose name, APP/FAULT/VARIANT, matches this expression")

func TestMain(m *testing.M) { pgtest.Main(m) }

// TestMatrix compares each cell's result with expected.txt.
func TestMatrix(t *testing.T) {
	expected := current.readExpectations(t)
	count := runMatrix(t, deployment{current, current}, func(c cell, got result) string {
		if want := expected.find(c); !want.allows(got) {
			return fmt.Sprint("expected ", want)
		}
		return ""
	})
	require.Positive(t, count, "no cell ran")
}

// cell is one fault in one variant of one app.
type cell struct {
	app, fault string
	variant    variant
}

func (c cell) String() string { return c.app + "/" + c.fault + "/" + string(c.variant) }

// deployment says which release gets each first attempt, and which release provides the SQL and the second process.
type deployment struct{ first, second release }

// judge returns what is wrong with a result, or "".
type judge func(cell, result) string

// listCells returns the cells of a fault that exist in a release.
func (f fault) listCells(app string, r release) (cells []cell) {
	if (f.onlyCurrent || isPage(app)) && r != current {
		return nil
	}
	for _, v := range f.variants {
		if (f.apps == nil && !isPage(app) || slices.Contains(f.apps, app)) && v.existsIn(app) {
			cells = append(cells, cell{app, f.name, v})
		}
	}
	return cells
}

// runsIn reports whether this run causes the fault in an app.
func (f fault) runsIn(app string, d deployment) bool {
	switch {
	case pgtest.OnCitus():
		return !f.ownServer && (f.citus || app == citusApp || *cellsFlag != "")
	case d.first == current:
		// For each change, the pages run in place of the shops' own checkouts.
		isOwnCheckout := (cell{fault: f.name}).usesCheckout() && !isPage(app)
		return tier.Includes(f.short && !isOwnCheckout && !strings.HasSuffix(app, noRecovers))
	}
	return f.short || !testing.Short()
}

// runMatrix runs the selected cells, prints their table and returns their number. Apps run side by side.
func runMatrix(t *testing.T, d deployment, check judge) int {
	selection, err := regexp.Compile(*cellsFlag)
	require.NoError(t, err, "-cells")
	selectCells := func(app string, f fault) []cell {
		if !f.runsIn(app, d) {
			return nil
		}
		return slices.DeleteFunc(f.listCells(app, d.first), func(c cell) bool {
			return !selection.MatchString(c.String())
		})
	}
	var server *pgtest.Instance
	turns := make(chan struct{}, 2) // Each connection to Citus opens more to its workers, which costs much CPU.
	if !pgtest.OnCitus() {
		server, turns = pgtest.Server(t, pgtest.WithSetting("max_connections", "800")), make(chan struct{}, len(shops))
	}
	var results table
	var running sync.WaitGroup
	for _, app := range apps {
		faults := slices.DeleteFunc(listFaults(), func(f fault) bool { return len(selectCells(app, f)) == 0 })
		if len(faults) == 0 {
			continue
		}
		turns <- struct{}{}
		running.Go(func() {
			defer func() { <-turns }()
			t.Run(app, func(t *testing.T) {
				shared := openShop(t, app, d, server, newBuilder(t))
				for _, f := range faults {
					t.Run(f.name, func(t *testing.T) {
						s := shared
						if f.ownServer {
							s = openShop(t, app, d, pgtest.Server(t), shared.builder)
						}
						runFault(t, s, f, selectCells(app, f), check, &results)
					})
				}
			})
		})
	}
	running.Wait()
	fmt.Printf("\nPackages: %s. SQL: %s.\n%s\n", d.first.name, d.second.name, &results)
	return len(results.rows)
}

// runFault causes a fault once, for all its cells together. No cell is ever run again to get a better result.
func runFault(t *testing.T, s *shop, f fault, cells []cell, check judge, results *table) {
	r := startRound(t, s, f.environment, cells)
	f.cause(r)
	for _, b := range r.buyers {
		got := r.readResult(b)
		complaint := check(b.cell, got)
		results.add(b.cell, got, complaint)
		if complaint != "" {
			t.Errorf("%s: got %s, %s\norder %s: %s", b.cell, got, complaint, b.order, b.formatHistory())
		}
	}
}

//go:build slow && unix

package conformance_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

func listNodeTargets() []*target {
	targets := []*target{
		{
			name: "express5", runtime: "node", short: true, environments: true, trips: promisedTrips,
			without: []string{"late claim"}, // The fault matrix has it for this stack.
		},
		{name: "express4", runtime: "node", pooled: true, trips: promisedTrips, env: []string{"EXPRESS=express4"}},
	}
	for _, s := range targets {
		s.masksErrors, s.own = true, []scenario{{"Express", true, checkExpress}}
	}
	const express = "node/express"
	return append(targets,
		&target{name: "express-oldest-pg", runtime: express, tutorial: true, env: []string{"EXPRESS=express4.18", "LAYER=pg"}},
		&target{name: "express-knex", runtime: express, tutorial: true, environments: true, pooled: true, env: []string{"LAYER=knex"}},
		&target{name: "express-drizzle", runtime: express, tutorial: true, environments: true, env: []string{"LAYER=drizzle"}},
		&target{name: "express-typeorm", runtime: "node/express-typeorm", tutorial: true, environments: true},
		&target{name: "nestjs-prisma", runtime: "node/nestjs", tutorial: true, short: true, environments: true},
	)
}

func checkExpress(t *testing.T, s *target) {
	s.expect(t, newRequest("/undefined"), "400 scope_missing")
	for _, then := range []string{`"then":"next"`, `"then":"head"`} {
		r := newRequest("/charges", then)
		for _, summary := range []string{"201", "201 replay"} {
			got := s.expect(t, r, summary)
			require.Contains(t, got.body, r.id)
			require.Empty(t, got.header.Get("0"))
		}
	}
	require.Equal(t, readFile(t, "apps/app.js"), disconnectAndRetry(t, s, newRequest("/charges", `"then":"file"`)).body)
}

func TestNodeLateCommits(t *testing.T) {
	t.Parallel()
	var targets []*target
	for _, name := range []string{"express", "fastify", "nestjs"} {
		targets = append(targets, &target{name: name, runtime: "node/late", env: []string{"FRAMEWORK=" + name}})
	}
	runLateCommits(t, targets...)
}

// runNodeSuite runs a command in the package's folder. The suite gets a server of its own, whose settings it changes.
func runNodeSuite(t *testing.T, command ...string) {
	programs, err := clientapps.FindNode(t.Context(), findRoot(t))
	require.NoError(t, err)
	env := []string{
		"env", "PATH=" + programs + ":" + os.Getenv("PATH"), "PAYONCE_TEST_DATABASE_URL=" + startServer(t).Empty(t).URL,
	}
	if _, err = clientapps.Run(t.Context(), findRoot(t)+"/clients/node", append(env, command...)...); err != nil {
		t.Fatal(err) // require would cut off the end of the output, which lists the failures.
	}
}

func TestNodePackage(t *testing.T) {
	t.Parallel()
	runNodeSuite(t, "npm", "test")
}

func newNodeProject(t *testing.T) *project {
	p := newProject(t)
	programs, err := clientapps.FindNode(t.Context(), findRoot(t))
	require.NoError(t, err)
	p.env = append(p.env, "PATH="+programs+":"+os.Getenv("PATH"))
	return p
}

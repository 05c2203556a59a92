//go:build slow

package middleware_test

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFF53_ASessionInPlaceOfAPool: a claim in the session of a request is lost with
// it. A guard that is given one says so when it is made, and does no request (FF-53).
func TestFF53_ASessionInPlaceOfAPool(t *testing.T) {
	t.Parallel()
	for _, session := range []string{
		"psycopg.AsyncConnection", "asyncpg.Connection", "sqlalchemy.ext.asyncio.AsyncSession", "sqlalchemy.ext.asyncio.AsyncEngine",
	} {
		output, err := exec.CommandContext(t.Context(), "/usr/bin/python3", "-B", "-c", `
import asyncpg, psycopg, sqlalchemy.ext.asyncio, sys
sys.path.insert(0, "fastapi")
from idempotency_guard import IdempotencyGuard
IdempotencyGuard(None, pool=object.__new__(`+session+`), scope="shop")`).CombinedOutput()
		require.Error(t, err, session)
		require.Contains(t, string(output), "TypeError: IdempotencyGuard needs a pool", session)
	}
	command := exec.CommandContext(t.Context(), "env", append(node(t)[1:3], "-e", `
const { Client } = require('pg')
require('./express/idempotency-guard')({ pool: new Client(), scope: 'shop' })`)...)
	output, err := command.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(output), "TypeError: idempotencyGuard needs a pg.Pool")
}

// TestSources are what the tools of each language say about the files that people copy.
func TestSources(t *testing.T) {
	t.Parallel()
	run(t, "fastapi", "mypy", "--check-untyped-defs", "--ignore-missing-imports", "--cache-dir", t.TempDir(), ".")
	run(t, "fastapi", "pyflakes3", ".")
	for _, file := range []string{"idempotency-guard.js", "shop.js"} {
		run(t, "express", "node", "--check", file)
	}
	run(t, "nethttp", "go", "vet", "./...")
}

//go:build slow && unix

package conformance_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// startServer starts a server on which configure can change synchronous_commit.
func startServer(t *testing.T) *pgtest.Instance {
	return pgtest.Server(t, func(o *localpg.Options) { delete(o.Settings, "synchronous_commit") })
}

// configure changes a setting of the server until the test ends. It also applies to the apps' open connections.
func (s *target) configure(t *testing.T, name, value string) {
	ctx := context.WithoutCancel(t.Context())
	// Wait until a new connection shows the new value. By then, the server has signaled all its existing processes too.
	read := func() (current string) {
		conn, err := pgx.Connect(ctx, s.db.AppURL)
		require.NoError(t, err)
		defer func() { _ = conn.Close(ctx) }()
		require.NoError(t, conn.QueryRow(ctx, "SHOW "+name).Scan(&current))
		return current
	}
	write := func(value string) {
		for _, sql := range []string{"ALTER SYSTEM SET " + name + " = '" + value + "'", "SELECT pg_reload_conf()"} {
			_, err := s.admin.Exec(ctx, sql)
			require.NoError(t, err)
		}
		await(t, name+" is "+value, func() bool { return read() == value })
	}
	if previous := read(); previous != value {
		t.Cleanup(func() { write(previous) })
		write(value)
	}
}

// nameStandby sets the synchronous standby, which never connects. Commits with synchronous_commit = on wait for it.
func (s *target) nameStandby(t *testing.T, name string) {
	s.configure(t, "synchronous_standby_names", name)
	s.exec(t, "CHECKPOINT") // Commits wait only after the checkpointer has read the setting.
}

// cancelStandbyWaits cancels every wait for the standby until send returns.
func (s *target) cancelStandbyWaits(t *testing.T, send func() response) response {
	result := make(chan response, 1)
	go func() { result <- send() }()
	await(t, "the request ends", func() bool {
		responded := len(result) > 0
		s.exec(t, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
		return responded
	})
	return <-result
}

// cancelStandbyWait makes a key's next claim ("INSERT") or stored response ("UPDATE") commit without the standby.
func cancelStandbyWait(t *testing.T, s *target, key, operation string, send func() response) response {
	s.configure(t, "synchronous_commit", "local")
	s.nameStandby(t, "absent")
	s.exec(t, "INSERT INTO standby_waits VALUES ($1, $2)", key, operation)
	defer s.exec(t, "DELETE FROM standby_waits")
	return s.cancelStandbyWaits(t, send)
}

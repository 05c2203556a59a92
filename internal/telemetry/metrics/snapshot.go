package metrics

// OldestSnapshotSQL finds what most holds back the cleanup of dead rows in this database. It returns one row: the
// holder, and its age in transactions. Every role may read these columns, whereas the start time of another role's
// transaction is hidden, and a slot has none.
//
// The rules are those of ComputeXidHorizons in PostgreSQL's procarray.c:
//   - A snapshot counts in this database, and in a process without a database, which serves a standby.
//   - The snapshot of a VACUUM does not count, nor does a logical slot, which keeps only catalog rows.
//   - A transaction that has written counts in any database, because every new snapshot reaches back to it. For the
//     same reason, it wins a tie.
const OldestSnapshotSQL = `
SELECT h.holder, pg_catalog.age(h.xid) AS age
  FROM (SELECT pg_catalog.format('process %s (role %s, application "%s")', a.pid, a.usename, a.application_name),
               x.xid, x.rank
          FROM pg_catalog.pg_stat_activity AS a,
               LATERAL (VALUES (a.backend_xid, 1), (a.backend_xmin, 2)) AS x (xid, rank)
         WHERE x.rank = 1 OR (a.datid IS NULL OR a.datname = pg_catalog.current_database())
           AND coalesce(a.leader_pid, a.pid) NOT IN (SELECT v.pid FROM pg_catalog.pg_stat_progress_vacuum AS v)
        UNION ALL
        SELECT pg_catalog.format('prepared transaction %L in database %s', p.gid, p.database), p.transaction, 1
          FROM pg_catalog.pg_prepared_xacts AS p
        UNION ALL
        SELECT 'replication slot ' || s.slot_name, s.xmin, 3 FROM pg_catalog.pg_replication_slots AS s
       ) AS h (holder, xid, rank)
 ORDER BY 2 DESC NULLS LAST, h.rank LIMIT 1`

// snapshotReading needs none of payonce's functions, so every server has it.
var snapshotReading = Reading{
	Name: "snapshot", Optional: true,
	SQL:    `SELECT s.age::double precision FROM (` + OldestSnapshotSQL + `) AS s`,
	Gauges: []Gauge{{Name: "db_oldest_snapshot_age_transactions", Help: "Transactions since the oldest snapshot."}},
}

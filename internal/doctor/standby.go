package doctor

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

// standbysSQL lists the connections that stream WAL, except base backups and logical replication subscribers. If the
// role may not see their details, state and sync_state are empty.
const standbysSQL = `
SELECT coalesce(r.application_name, ''), coalesce(r.state, ''), coalesce(r.sync_state, '')
  FROM pg_catalog.pg_stat_replication AS r
 WHERE NOT EXISTS (
       SELECT FROM pg_catalog.pg_replication_slots AS s WHERE s.active_pid = r.pid AND s.slot_type = 'logical')
   AND coalesce(r.state, '') <> 'backup'
 ORDER BY 1`

type standby struct{ Name, State, Sync string }

// anyOf matches a synchronous_standby_names value that uses ANY rather than FIRST.
// https://www.postgresql.org/docs/current/runtime-config-replication.html#GUC-SYNCHRONOUS-STANDBY-NAMES
var anyOf = regexp.MustCompile(`(?i)^\s*ANY\s+(\d+)`)

func checkStandbys(ctx context.Context, p *target) ([]Finding, error) {
	names, err := synchronousNames(ctx, p)
	if err != nil {
		return nil, err
	}
	rows, _ := p.conn.Query(ctx, standbysSQL)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[standby])
	if err != nil {
		return nil, fmt.Errorf("read pg_stat_replication: %w", err)
	}
	return evaluateStandbys(names, all), nil
}

func evaluateStandbys(names string, all []standby) []Finding {
	var found []Finding
	var quorum []string
	waited := 0
	for _, s := range all {
		switch s.Sync {
		case "":
			return []Finding{StandbysHidden.newFinding("%d connections stream WAL", len(all))}
		case "sync":
			waited++
		case "quorum":
			waited++
			quorum = append(quorum, s.Name)
		default: // an async or potential standby may lack commits that a sync one has
			found = append(found, StandbyAsynchronous.newFinding("standby %q is %s (%s), synchronous_standby_names is %q",
				s.Name, s.Sync, s.State, names))
		}
	}
	if match := anyOf.FindStringSubmatch(names); match != nil && len(quorum) > 0 {
		if needed, err := strconv.Atoi(match[1]); err == nil && needed < len(quorum) {
			found = append(found, StandbyQuorum.newFinding("each commit is on %d of %s", needed, strings.Join(quorum, ", ")))
		}
	}
	if names != "" && waited == 0 {
		found = append(found, StandbyMissing.newFinding("synchronous_standby_names is %q, and none of them is connected", names))
	}
	return found
}

package doctor

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
)

func checksItself(p *target) bool { return callsGuard(p) && p.selfChecks }

// ownFindings maps the codes of guard.check_installation to the doctor's findings of the same fault, where their names
// differ.
var ownFindings = map[string][]Code{
	"grants_missing": {RoleWithoutGrants}, "open_to_public": {GrantsTooWide}, "not_purged": {PurgeLate},
	"purge_job_failing": {PurgeJobInactive}, "fsync_off": {StorageManaged}, "full_page_writes_off": {StorageManaged},
	"indexes_missing": {IndexBuilding},
}

// checkInstallation reports what the guard's own check finds, unless an earlier check has reported it.
func checkInstallation(ctx context.Context, p *target) (found []Finding, err error) {
	var code, severity, problem, remedy string
	rows, _ := p.conn.Query(ctx, `SELECT code, severity, problem, remedy FROM guard.check_installation()`)
	_, err = pgx.ForEachRow(rows, []any{&code, &severity, &problem, &remedy}, func() error {
		isSame := func(f Finding) bool { return f.Code == Code(code) || slices.Contains(ownFindings[code], f.Code) }
		if !slices.ContainsFunc(p.found, isSame) {
			finding := InstallationFaulty.newFinding("%s: %s %s", code, problem, remedy)
			if severity == "error" {
				finding.Severity = Problem
			}
			found = append(found, finding)
		}
		return nil
	})
	return found, err
}

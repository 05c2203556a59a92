// Package doctor checks a database and its server for risks to exactly-once payments: settings that can lose a
// committed claim, a schema of another version, and overdue work.
//
// It changes nothing and needs no particular database role. If the connected role lacks the privileges for a check,
// the report says so.
package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Severity ranks a finding.
type Severity string

const (
	// Problem means that money may move twice, or that requests fail.
	Problem Severity = "problem"
	// Warning means that payonce works now but is at risk.
	Warning Severity = "warning"
	// Note is informational and needs no action.
	Note Severity = "note"
)

// Finding is one result of a check.
type Finding struct {
	Code     Code     `json:"code"`
	Severity Severity `json:"severity"`
	// What describes the finding, with this database's names and figures.
	What string `json:"what"`
	// Why explains the risk.
	Why string `json:"why"`
	// Do is the remedy.
	Do string `json:"do"`

	guardOnly bool
}

// Report is what Examine found.
type Report struct {
	Server   string    `json:"server"`
	Database string    `json:"database"`
	Role     string    `json:"role"`
	Checks   int       `json:"checks"`
	Findings []Finding `json:"findings"`
}

// Healthy reports whether there are no findings other than notes.
func (r Report) Healthy() bool {
	for _, finding := range r.Findings {
		if finding.Severity != Note {
			return false
		}
	}
	return true
}

// target is the database that is being checked.
type target struct {
	conn *pgx.Conn
	now  func() time.Time
	// guard and payments are true if the schema of that name is installed. callable is true if the role has USAGE on
	// every installed schema.
	guard, payments, callable bool
	// selfChecks is true if the guard has check_installation and count_doubts.
	selfChecks bool
	// found has the findings of the earlier checks.
	found []Finding
}

// A check examines one aspect of the database, and may report several findings.
type check struct {
	name string
	look func(context.Context, *target) ([]Finding, error)
	// needs reports whether the check applies to this database.
	needs func(*target) bool
}

func always(*target) bool          { return true }
func hasGuard(p *target) bool      { return p.guard }
func callsGuard(p *target) bool    { return p.guard && p.callable }
func callsPayments(p *target) bool { return p.payments && p.callable }

// checks lists all checks in the order of the report.
func checks() []check {
	return []check{
		{"server version", checkServerVersion, always},
		{"crash safety", checkCrashSafety, always},
		{"synchronous commit", checkSynchronousCommit, always},
		{"standbys", checkStandbys, always},
		{"warnings", checkWarnings, always},
		{"read-only", checkReadOnly, always},
		{"encoding", checkEncoding, always},
		{"WAL level", checkWALLevel, always},
		{"pooler", checkPooler, always},
		{"transport", checkTransport, always},
		{"clock", checkClock, always},
		{"oldest snapshot", checkSnapshot, always},
		{"schema", checkSchema, always},
		{"guard version", checkGuardVersion, callsGuard},
		{"a request", checkRequest, callsGuard},
		{"key table", checkKeyTable, hasGuard},
		{"indexes", checkIndexes, callsPayments},
		{"grants", checkGrants, hasGuard},
		{"who may connect", checkConnect, hasGuard},
		{"keys", checkKeys, callsGuard},
		{"purge job", checkPurgeJob, callsGuard},
		{"doubts", checkDoubts, checksItself},
		{"installation", checkInstallation, checksItself},
		{"Citus", checkCitus, callsPayments},
		{"identity counters", checkCounters, callsPayments},
		{"backlog", checkBacklog, callsPayments},
		{"continuity", checkContinuity, hasGuard},
		{"recovery", checkRecovery, callsPayments},
		{"outstanding recovery", checkOutstandingRecovery, callsPayments},
	}
}

// Examine runs every check over one connection. It returns an error only if the database cannot be queried at all. A check
// that fails becomes a finding.
func Examine(ctx context.Context, conn *pgx.Conn) (Report, error) {
	return examine(ctx, &target{conn: conn, now: time.Now})
}

func examine(ctx context.Context, p *target) (Report, error) {
	report := Report{Findings: []Finding{}}
	err := p.conn.QueryRow(ctx, `
		SELECT pg_catalog.current_setting('server_version'), pg_catalog.current_database(), current_user,
		       pg_catalog.count(*) FILTER (WHERE n.nspname = 'guard') > 0,
		       pg_catalog.count(*) FILTER (WHERE n.nspname = 'payments') > 0,
		       coalesce(pg_catalog.bool_and(pg_catalog.has_schema_privilege(n.oid, 'USAGE')), false),
		       EXISTS (SELECT FROM pg_catalog.pg_proc AS p
		                WHERE p.proname = 'count_doubts' AND p.pronamespace = pg_catalog.to_regnamespace('guard'))
		  FROM pg_catalog.pg_namespace AS n
		 WHERE n.nspname IN ('guard', 'payments')
		   AND EXISTS (SELECT FROM pg_catalog.pg_proc AS p WHERE p.pronamespace = n.oid)`).
		Scan(&report.Server, &report.Database, &report.Role, &p.guard, &p.payments, &p.callable, &p.selfChecks)
	if err != nil {
		return report, fmt.Errorf("identify the database: %w", err)
	}
	for _, c := range checks() {
		if !c.needs(p) {
			continue
		}
		report.Checks++
		found, err := c.look(ctx, p)
		if err != nil {
			if p.conn.IsClosed() {
				return report, fmt.Errorf("check %s: %w", c.name, err)
			}
			found = append(found, CheckFailed.newFinding("%s: %v", c.name, err))
		}
		p.found = append(p.found, found...)
	}
	for _, finding := range p.found {
		if p.guard && !p.payments {
			finding = finding.adaptToGuard()
		}
		report.Findings = append(report.Findings, finding)
	}
	return report, nil
}

package doctor

import (
	"fmt"
	"maps"
	"slices"
)

// Code names a kind of finding; docs/reference/doctor.md has a row for each.
type Code string

// These are the kinds of finding that the doctor reports.
const (
	CheckFailed          Code = "check_failed"
	ServerUnsupported    Code = "server_unsupported"
	FsyncOff             Code = "fsync_off"
	FullPageWritesOff    Code = "full_page_writes_off"
	StorageManaged       Code = "storage_managed"
	CommitNotReplicated  Code = "synchronous_commit_local"
	StandbyAsynchronous  Code = "standby_asynchronous"
	StandbyQuorum        Code = "standby_quorum"
	StandbyMissing       Code = "standby_missing"
	StandbysHidden       Code = "standbys_hidden"
	WarningsHidden       Code = "warnings_hidden"
	OnStandby            Code = "on_standby"
	ReadOnly             Code = "read_only"
	WALMinimal           Code = "wal_level_minimal"
	Pooler               Code = "pooler"
	ConnectionPlain      Code = "connection_plain"
	ConnectionUnverified Code = "connection_unverified"
	ClockSkew            Code = "clock_skew"
	SnapshotOld          Code = "snapshot_old"
	SchemaMissing        Code = "schema_missing"
	SchemaOld            Code = "schema_old"
	SchemaNew            Code = "schema_new"
	SchemaHidden         Code = "schema_hidden"
	ReleaseNewer         Code = "release_newer"
	FunctionsOld         Code = "functions_old"
	IndexMissing         Code = "index_missing"
	IndexBuilding        Code = "index_building"
	RequestsFail         Code = "requests_fail"
	GuardOld             Code = "guard_old"
	GuardNew             Code = "guard_new"
	KeysUnlogged         Code = "keys_unlogged"
	GrantsMissing        Code = "grants_missing"
	RoleWithoutGrants    Code = "role_without_grants"
	GrantsTooWide        Code = "grants_too_wide"
	PurgeLate            Code = "purge_late"
	PurgeJobInactive     Code = "purge_job_inactive"
	PurgeJobFailing      Code = "purge_job_failing"
	PurgeJobMissing      Code = "purge_job_missing"
	PgCronAbsent         Code = "pg_cron_absent"
	PgCronElsewhere      Code = "pg_cron_elsewhere"
	KeysInDoubt          Code = "keys_in_doubt"
	NotesOverdue         Code = "notes_overdue"
	DoubtsDropped        Code = "doubts_dropped"
	InstallationFaulty   Code = "installation_faulty"
	ChargesOverdue       Code = "charges_overdue"
	RefundsOverdue       Code = "refunds_overdue"
	OutboxBacklog        Code = "outbox_backlog"
	RefusalUnrefunded    Code = "refusal_unrefunded"
	ExtraUnrefunded      Code = "extra_payment_unrefunded"
	CasesOpen            Code = "cases_open"
	CitusLayout          Code = "citus_layout"
	CitusNode            Code = "citus_node"
	RecoveryOpen         Code = "recovery_open"
	RecoveryOutstanding  Code = "recovery_outstanding"
	ContinuitySurvives   Code = "continuity_survives"
	CountersBehind       Code = "counters_behind"
	AccountMissing       Code = "account_missing"
	ProviderUnreachable  Code = "provider_unreachable"
	ProviderClock        Code = "provider_clock"
	ProviderKey          Code = "provider_key"
	ProviderPublicKey    Code = "provider_public_key"
	ProviderCertificate  Code = "provider_certificate"
	ProviderAccount      Code = "provider_account"
	ProviderContract     Code = "provider_contract"
	ProviderPermission   Code = "provider_permission"
	ProviderWebhook      Code = "provider_webhook"
	ProviderAnswer       Code = "provider_answer"
	ProviderNotChecked   Code = "provider_not_checked"
	ProviderWorks        Code = "provider_works"

	ProviderCertificateExpiring Code = "provider_certificate_expiring"

	EncodingNotUTF8 Code = "encoding_not_utf8"
	ConnectOpen     Code = "connect_open"
	PurgeJobStalled Code = "purge_job_stalled"
)

// explanation is what all findings with the same Code share: the severity, why it matters, and what to do.
type explanation struct {
	severity Severity
	why, do  string
}

// startReconciler is the advice for overdue status queries.
const startReconciler = "Start `payonce serve`, or run `payonce reconcile` once: both query the providers. `payonce orders show` shows one order. " +
	"If the provider is no longer in the settings: docs/support.md says what to do."

var catalogue = map[Code]explanation{
	CheckFailed: {Warning, "This check could not run.",
		"Read the error. Most often the role lacks a privilege: run the doctor as the owner of the schemas."},
	ServerUnsupported: {Problem, "payonce needs functions that PostgreSQL has since version 15.",
		"Upgrade the server to PostgreSQL 15 or newer."},
	FsyncOff: {Problem, "A power cut or a crash of the operating system can destroy the database, with all keys: " +
		"an order that was paid can be charged again.",
		"Set fsync = on and reload. Then rebuild the standbys."},
	FullPageWritesOff: {Problem, "A power cut or a crash of the operating system can permanently corrupt the database, and lose keys.",
		"Set full_page_writes = on and reload, unless your file system never writes half a page."},
	StorageManaged: {Note, "The storage of Aurora and Neon makes commits durable without fsync and full_page_writes, which cannot be set there.",
		"Nothing."},
	CommitNotReplicated: {Problem, "There is a synchronous standby, but commits do not wait until it has stored them: " +
		"a failover loses the newest keys, and a retry charges again.",
		"Set synchronous_commit = on (or remote_apply), for this server, database and role."},
	StandbyAsynchronous: {Warning, "Commits do not wait for this standby. A failover to it loses the keys and charges that it had not " +
		"received, and a retry charges again.",
		"Name it in synchronous_standby_names, or never promote it: see docs/failover.md."},
	StandbyQuorum: {Note, "With ANY, each commit is on some of these standbys, not on all of them.",
		"In a failover, promote the standby that has received the most (pg_last_wal_receive_lsn), and no other."},
	StandbyMissing: {Problem, "Every commit waits for a synchronous standby, and none is connected: requests hang.",
		"Bring the standby back. Or take it out of synchronous_standby_names and reload: a failover after that loses " +
			"what the standby has not received."},
	StandbysHidden: {Note, "This role may not see whether a standby is synchronous.",
		"GRANT pg_monitor to the role, or run the doctor as a superuser."},
	WarningsHidden: {Problem, "PostgreSQL warns when a commit may be missing on the synchronous standby, and this setting hides the warning. " +
		"The payment API and the proxy refuse to start.",
		"Take client_min_messages out of the URL and the server's settings, and run ALTER ROLE … SET client_min_messages = warning."},
	OnStandby: {Problem, "This server is a standby, which takes no writes: every request fails.",
		"Connect to the primary: name all hosts in the URL and add target_session_attrs=read-write."},
	ReadOnly: {Problem, "This role may only read here: every request fails.",
		"Set default_transaction_read_only = off for this server, database and role."},
	WALMinimal: {Note, "wal_level = minimal allows neither a standby nor a restore to a point in time: if the disk is lost, so are " +
		"all keys since the last backup.",
		"Set wal_level = replica and restart, and archive WAL."},
	Pooler: {Note, "A connection pooler is in front of the database. In transaction mode it may give each transaction another session, " +
		"where prepared statements are missing.",
		"PgBouncer 1.21 or newer: set max_prepared_statements above 0. Any other: add default_query_exec_mode=exec to the URL. " +
			"Run `payonce migrate` directly or through a session pooler."},
	ConnectionPlain: {Warning, "Anybody on the network between this program and the database can read every payment, and change " +
		"responses so that an order is charged again.",
		"Put sslmode=verify-full and sslrootcert=FILE into the URL, and allow only hostssl lines in pg_hba.conf."},
	ConnectionUnverified: {Note, "Somebody who can place a machine between this program and the database can read every payment " +
		"and change responses.",
		"Nothing, if the network is yours alone. Otherwise put sslmode=verify-full and sslrootcert=FILE into the URL."},
	ClockSkew: {Warning, "Valid provider webhooks may be rejected as too old: their times are compared with this machine's " +
		"clock. Keys are safe, since the database's clock alone counts for them.",
		"Synchronise both clocks, for instance with chrony."},
	SnapshotOld: {Note, "PostgreSQL keeps every row version since then, so queues and stock get slower with each request.",
		"Let a backup finish. Otherwise end the transaction, or the standby's long query, or drop the unused slot."},
	SchemaMissing: {Problem, "payonce is not installed in this database: every request fails.",
		"Check the name of the database. If it is right, run `payonce migrate`; for the guard alone: `payonce sql | psql`."},
	SchemaOld: {Problem, "The database is older than this program: `payonce serve` refuses to start.",
		"Run `payonce migrate` with this version of the program."},
	SchemaNew: {Problem, "A newer version of payonce has migrated the database, and this one may no longer work with it.",
		"Use the newer version."},
	ReleaseNewer: {Warning, "A newer release has upgraded the database. This program runs on it, " +
		"but may not understand what that release has added, such as a new kind of case.",
		"Finish the deployment of the newer release, or roll it back as docs/upgrading.md describes."},
	FunctionsOld: {Problem, "An earlier release has installed its SQL functions: `payonce serve` refuses to start.",
		"To upgrade, run `payonce migrate` with this version of the program."},
	IndexMissing: {Warning, "Lists and metrics may read whole tables. Their results are right.",
		"Run `payonce migrate` directly or through a session pooler. Payments continue while it builds the indexes."},
	IndexBuilding: {Note, "Lists and metrics may be slow until the build ends. It waits for every older transaction.",
		"Nothing. The output of `payonce migrate`, or the server's log, says what the build waits for."},
	SchemaHidden: {Note, "This role may not read the version of the schema.",
		"Run the doctor as the owner of the schemas, or GRANT SELECT ON public.payonce_schema_version to the role."},
	RequestsFail: {Problem, "The doctor claimed a key as a request does (and rolled it back), and that failed: requests fail too.",
		"Read the error. If a library such as plpgsql cannot be loaded, PostgreSQL's packages were changed while it ran: restart it, " +
			"and install them again if that does not help. If a function of schema guard fails, run `payonce migrate`."},
	GuardOld: {Problem, "The SQL functions of the guard are older than this program, and lack corrections.",
		"Run `payonce migrate`; for the guard alone: `payonce sql | psql -v ON_ERROR_STOP=1 DATABASE`."},
	GuardNew: {Note, "The SQL functions of the guard are newer than this program, which works with them.",
		"Nothing. `payonce migrate` keeps them, because a package may need them."},
	KeysUnlogged: {Problem, "After a crash this table is empty, and a standby never has its rows: all keys are lost, and retries charge again.",
		"ALTER TABLE guard.idempotency_keys SET LOGGED;"},
	GrantsMissing: {Problem, "The server works as a member of payonce_app. Without these privileges its requests fail.",
		"Run `payonce migrate` as the owner: it grants them again."},
	RoleWithoutGrants: {Warning, "A server that uses this role fails, and the doctor could not look at everything.",
		"Run the doctor with the server's URL, or GRANT payonce_app TO the server's role and name it in " +
			"`payonce migrate --role`. A service that uses only " +
			"the guard needs no such grant, which would let it read and refund orders."},
	ConnectOpen: {Note, "Roles belong to the whole cluster. A member of payonce_app that serves another " +
		"database can connect to this one too, read its orders and stored responses, and cause refunds.",
		"Name the roles that work here with `payonce migrate --role NAME`, or close the database: docs/roles.md."},
	EncodingNotUTF8: {Note, "payonce sends UTF-8. Requests and provider webhooks with other than ASCII text can fail.",
		"Remove any other client_encoding from the URL, role and database. If the server encoding differs, restore " +
			"a dump into a database that was created with ENCODING 'UTF8' TEMPLATE template0."},
	GrantsTooWide: {Warning, "This role may do more than a server needs: who takes the server over can free a key, so that an order is " +
		"charged again, or read another merchant's responses.",
		"REVOKE what is named here, or run `payonce migrate` as the owner, which sets the privileges again."},
	PurgeLate: {Warning, "Expired keys are not purged. Responses stay correct, but the table keeps growing.",
		"If a finding about pg_cron's job follows, fix that. Otherwise run `payonce serve` with --purge-every " +
			"above 0, or schedule it with SELECT guard.schedule_purge(). To delete them now: CALL guard.purge()."},
	PurgeJobStalled: {Note, "pg_cron's job is active, but does not run. `payonce serve` deletes expired keys instead.",
		"If the scheduler is not running, restart PostgreSQL: pg_cron may not restart it after pg_terminate_backend. " +
			"Otherwise check the job's schedule, cron.launch_active_jobs and cron.log_run."},
	PurgeJobInactive: {Warning, "pg_cron's job that deletes expired keys is switched off. `payonce serve` deletes them instead.",
		"As the owner, switch it on with SELECT guard.schedule_purge(), or remove it with guard.unschedule_purge()."},
	PurgeJobFailing: {Warning, "pg_cron could not delete expired keys the last time. `payonce serve` does it instead.",
		"Read the message. The job runs as the owner of schema guard, who must be allowed to log in. " +
			"If that takes a password, set cron.use_background_workers = on, or give PostgreSQL a .pgpass file."},
	PurgeJobMissing: {Note, "pg_cron is here, but does not delete expired keys. `payonce serve` does it instead.",
		"Nothing. If pg_cron is to do it: SELECT guard.schedule_purge() as the owner."},
	PgCronAbsent: {Note, "`payonce serve` deletes expired keys by itself. If you use only the SQL functions, you have to schedule that.",
		"Nothing, or what the hint of SELECT guard.schedule_purge() says."},
	PgCronElsewhere: {Note, "pg_cron is in another database of this server, so the doctor cannot see whether it deletes expired keys here.",
		"Run SELECT guard.schedule_purge() as the owner: its hint has the statements to run in the other database."},
	KeysInDoubt: {Warning, "A server died or got no response while it worked on these, and nobody has found out since whether the work was done: " +
		"clients still wait for the result.",
		"List them with `payonce keys list --state in_doubt`. " + startReconciler +
			" Keys of `payonce proxy` (scope proxy/…) or of your own service need an operator: `payonce keys resolve`, as in docs/charged-but-no-order.md."},
	NotesOverdue: {Warning, "Your reconciler is not running or reaches no verdict, so a charge may lack its order.",
		"Check the reconciler's schedule and log: docs/charged-but-no-order.md."},
	DoubtsDropped: {Note, "These attempts may have charged, but their keys were purged, reused or ended by a failed retry.",
		"Compare `payonce keys list --state dropped` with the provider: docs/charged-but-no-order.md."},
	InstallationFaulty: {Warning, "guard.check_installation found a fault, such as a missing index or grant.",
		"Apply the remedy that the finding names."},
	ChargesOverdue: {Warning, "The status of these charges is not being queried: an order that is paid may look unpaid.", startReconciler},
	RefundsOverdue: {Warning, "The status of these refunds is not being queried.", startReconciler},
	OutboxBacklog: {Warning, "Your shop gets no webhooks about paid orders, refunds and cases.",
		"`payonce events list` shows the merchant and the last result. Configure an endpoint that returns 2xx, or poll /v1/events: docs/webhooks.md."},
	CountersBehind: {Problem, "Logical replication does not copy sequences. New cases and statement imports fail, and so do the provider webhooks that would open a case.",
		"Run `payonce migrate`, which advances the counters."},
	AccountMissing: {Problem, "A charge or refund can be resolved only through the provider account that it was made with.",
		"Configure that account again, and give `doctor` the same environment as `serve`: docs/merchants.md."},
	RefusalUnrefunded: {Warning, "The buyer of a refused order has neither the goods nor the money after an hour.",
		"List the orders with `payonce orders list --state owed`. `payonce orders show` says what each waits for."},
	ExtraUnrefunded: {Warning, "The provider has not accepted the refund of a second or late payment after an hour.",
		"Check your balance at the provider. Do not repay the buyer in another way: payonce keeps sending the " +
			"refund. `payonce orders list --state owed` lists the orders."},
	CasesOpen: {Warning, "Money moved in a way that payonce cannot resolve automatically, such as an order that was paid twice.",
		"List them with `payonce cases list`, which says what to do about each."},
	CitusLayout: {Problem, "A key and its order do not commit together on one worker, so a failover can charge twice.",
		"Stop the servers and run `payonce migrate --distribute`; see docs/scaling.md. Ignore this if you use only the guard or the proxy."},
	CitusNode: {Problem, "The merchants on this Citus node get 503.",
		"Start the node or promote its standby. For a new worker, run `payonce migrate` on the coordinator. See docs/scaling.md."},
	RecoveryOpen: {Warning, "The database crashed, failed over or was restored. Cancellations and API key revocations may be lost.",
		"Run `payonce recover` and follow docs/failover.md."},
	RecoveryOutstanding: {Warning, "Payments that the database may have lost there are not recovered. Debits and refunds that depend on them get 503.",
		"Fix the key or permission that the error names; servers retry by themselves. `payonce recover --end` gives up on the lists."},
	ContinuitySurvives: {Note, "A clean restart cannot be told from a restored snapshot, so every restart counts as a possible loss of commits.",
		"Keep a server running during restarts: it proves that nothing was lost. See docs/failover.md."},
	ProviderUnreachable: {Problem, "The provider does not respond, so nobody can pay with it.",
		"Check that this machine reaches the provider: DNS, firewall, proxy. If the settings name an address, check that too."},
	ProviderClock: {Problem, "Signatures contain the time, and the provider refuses those that are minutes off.",
		"Synchronise this machine's clock, for instance with chrony."},
	ProviderKey: {Problem, "The provider does not accept our signature: every charge fails.",
		"Use the key of this merchant and of this environment, sandbox or production."},
	ProviderPublicKey: {Problem, "We cannot check the provider's signatures: buyers pay, but payonce rejects its responses and webhooks.",
		"Copy the provider's public key again from its console."},
	ProviderCertificate: {Problem, "A certificate is not the one that the provider knows: every charge fails.",
		"Download the certificates again from the provider's console."},
	ProviderCertificateExpiring: {Warning, "The application certificate expires within 30 days, or has expired. After that, every call fails.",
		"Renew the certificate in the provider's console, replace the file and restart."},
	ProviderAccount: {Problem, "The provider does not know this merchant or application, or they do not belong together: charges fail.",
		"Compare the IDs with those in the provider's console. Sandbox and production have their own."},
	ProviderContract: {Warning, "The merchant has not signed up for this product: such charges fail.",
		"Sign up for it in the provider's console, or do not offer it."},
	ProviderPermission: {Problem, "The key or application may not make a call that payonce needs for charges, refunds, disputes, recovery or statements.",
		"Grant the permission in the provider's console."},
	ProviderWebhook: {Warning, "Without the provider's webhooks, payments, disputes and dashboard refunds are noticed late.",
		"Have the provider send its webhooks to /webhooks/PROVIDER at your server's public address."},
	ProviderAnswer: {Warning, "The provider sent an unexpected response.",
		"Read its response, and retry in a few minutes."},
	ProviderNotChecked: {Note, "A new account or a sandbox does not have this function yet, so it could not be checked. Payments do not need it.",
		"Check again with the live account, after its first payment."},
	ProviderWorks: {Note, "Keys, IDs, permissions and clock are right. Webhooks are not checked: only a payment shows that they arrive and verify.",
		"Start the server, and run `payonce verify PROVIDER`."},
}

// newFinding formats a finding of this kind.
func (c Code) newFinding(what string, args ...any) Finding {
	e := catalogue[c]
	return Finding{Code: c, Severity: e.severity, What: fmt.Sprintf(what, args...), Why: e.why, Do: e.do}
}

// Codes lists every kind of finding.
func Codes() []Code { return slices.Sorted(maps.Keys(catalogue)) }

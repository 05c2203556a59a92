package guard

// The SQLSTATEs that payonce's functions raise, as sql/guard/install/sqlstates.sql
// lists them.
const (
	InvalidScope        = "IK001"
	InvalidKey          = "IK002"
	InvalidRequestPath  = "IK003"
	InvalidRequestHash  = "IK004"
	InvalidLease        = "IK005"
	InvalidTTL          = "IK006"
	InvalidFence        = "IK007"
	InvalidStatus       = "IK008"
	InvalidHeaders      = "IK009"
	Contention          = "IK010"
	InvalidPurge        = "IK011"
	PgCronMissing       = "IK012"
	CitusMissing        = "IK013"
	InvalidOperation    = "IK014"
	ScopeShared         = "IK015"
	InvalidTransaction  = "IK016"
	InvalidToken        = "IK017"
	InvalidResult       = "IK018"
	NotStored           = "IK019"
	InvalidNote         = "IK020"
	InvalidReconciling  = "IK021"
	KeyInDoubt          = "IK022"
	InvalidCharge       = "IK101"
	JournalIsAppendOnly = "IK102"
	OrderHasCharges     = "IK103"
	NumbersTaken        = "IK104"
)

// SQLStates maps each code to its name in the registry.
func SQLStates() map[string]string {
	return map[string]string{
		InvalidScope:        "invalid_scope",
		InvalidKey:          "invalid_key",
		InvalidRequestPath:  "invalid_request_path",
		InvalidRequestHash:  "invalid_request_hash",
		InvalidLease:        "invalid_lease",
		InvalidTTL:          "invalid_ttl",
		InvalidFence:        "invalid_fence",
		InvalidStatus:       "invalid_status",
		InvalidHeaders:      "invalid_headers",
		Contention:          "contention",
		InvalidPurge:        "invalid_purge",
		PgCronMissing:       "pg_cron_missing",
		CitusMissing:        "citus_missing",
		InvalidOperation:    "invalid_operation",
		ScopeShared:         "scope_shared",
		InvalidTransaction:  "invalid_transaction",
		InvalidToken:        "invalid_token",
		InvalidResult:       "invalid_result",
		NotStored:           "not_stored",
		InvalidNote:         "invalid_note",
		InvalidReconciling:  "invalid_reconciling",
		KeyInDoubt:          "key_in_doubt",
		InvalidCharge:       "invalid_charge",
		JournalIsAppendOnly: "journal_is_append_only",
		OrderHasCharges:     "order_has_charges",
		NumbersTaken:        "numbers_taken",
	}
}

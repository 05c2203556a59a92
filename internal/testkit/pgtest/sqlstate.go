package pgtest

// The SQLSTATEs that tests expect. sql.States lists all that payonce's functions raise.
const (
	InvalidScope        = "IK001"
	InvalidKey          = "IK002"
	InvalidRequestPath  = "IK003"
	InvalidRequestHash  = "IK004"
	InvalidLease        = "IK005"
	InvalidTTL          = "IK006"
	InvalidStatus       = "IK008"
	Contention          = "IK010"
	InvalidPurge        = "IK011"
	PgCronMissing       = "IK012"
	CitusMissing        = "IK013"
	InvalidToken        = "IK017"
	NotStored           = "IK019"
	JournalIsAppendOnly = "IK102"
	OrderHasCharges     = "IK103"
)

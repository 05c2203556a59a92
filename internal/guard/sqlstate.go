package guard

// InvalidOperation is the SQLSTATE with which an operator's function rejects an argument.
const InvalidOperation = "IK014"

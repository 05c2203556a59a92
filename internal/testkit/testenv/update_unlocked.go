package testenv

import "fmt"

// UpdateUnlockedSQL returns an UPDATE for a table that servers are working on. It skips the rows that they have locked:
// a statement that holds one row and waits for another ignores the lock order, and can deadlock with a server.
func UpdateUnlockedSQL(table, assignments, condition string) string {
	return fmt.Sprintf("UPDATE %[1]s SET %[2]s WHERE ctid IN (SELECT ctid FROM %[1]s WHERE %[3]s FOR NO KEY UPDATE SKIP LOCKED)",
		table, assignments, condition)
}

package sql

import "strings"

// commitDurably makes the calling transaction wait for the disk. It is local to the transaction, so it also works
// through a pooler, and it leaves the stronger values of the setting alone.
const commitDurably = `IF current_setting('synchronous_commit') = 'off' THEN ` +
	`PERFORM set_config('synchronous_commit', 'on', true); END IF;`

// makeDurable adds commitDurably to the source of a payment function that a program can call to write. A crash could
// otherwise lose a decision that the program has acknowledged. A SET clause cannot do this, because it ends with the
// function, before the commit. The addition shares the line of BEGIN, so errors name the lines of the source file.
func makeDurable(source string) string {
	canWrite := strings.Contains(source, "FUNCTION payments.") && strings.Contains(source, "\nVOLATILE\n")
	if !canWrite || strings.Contains(source, "'Internal:") || strings.Contains(source, "'Trigger:") {
		return source
	}
	return strings.Replace(source, "\nBEGIN\n", "\nBEGIN "+commitDurably+"\n", 1)
}

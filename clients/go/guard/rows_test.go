package guard

import (
	"database/sql"
	"errors"
	"testing"
)

func TestRenamedFieldOfRowIsRefused(t *testing.T) {
	if err := errors.Join(errNoRowsField, errNoCauseField); err != nil {
		t.Error(err)
	}
	if _, err := findField[struct{ Result *sql.Rows }, *sql.Rows]("rows"); err == nil {
		t.Error("a Row without the field was accepted")
	}
}

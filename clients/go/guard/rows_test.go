package guard

import (
	"database/sql"
	"reflect"
	"testing"
)

func TestRenamedFieldOfRowIsRefused(t *testing.T) {
	if errNoRowsField != nil {
		t.Error(errNoRowsField)
	}
	if _, err := findRowsField(reflect.TypeFor[struct{ Result *sql.Rows }]()); err == nil {
		t.Error("a Row without the field was accepted")
	}
}

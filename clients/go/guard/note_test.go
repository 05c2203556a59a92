package guard

import (
	"encoding/json"
	"math"
	"os"
	"strings"
	"testing"
)

func TestReferencesMatchTheSharedVectors(t *testing.T) {
	var vectors []map[string]string
	text, err := os.ReadFile("../../testdata/references.json")
	if err != nil || json.Unmarshal(text, &vectors) != nil || len(vectors) == 0 {
		t.Fatalf("no vectors: %v", err)
	}
	for _, vector := range vectors {
		claim := Claim{DownstreamKey: vector["downstream_key"]}
		if got := claim.Reference(vector["step"]); got != vector["reference"] {
			t.Errorf("got %s for %v", got, vector)
		}
	}
}

func TestInvalidNotesAreNamed(t *testing.T) {
	type note = map[string]any
	longest := strings.Repeat("<", maxNoteSize-len(`{"a":""}`))
	for want, notes := range map[string][]any{
		"":                 {note{}, note{"a": longest}, note{"a": `\u0000`}, json.RawMessage(` {"a": 1}`)},
		"2049 bytes":       {note{"a": longest + "<"}},
		"JSON object":      {nil, "order", []int{1}, note(nil)},
		"U+0000":           {note{"a": "\x00"}, note{"\\\x00": 1}},
		"JSON cannot hold": {note{"a": math.NaN()}, note{"a": "\xff"}, struct{ id int }{1}, json.RawMessage(`{"\ud800":1}`)},
	} {
		for _, value := range notes {
			if _, err := encodeNote(value); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("got %v for %#v, want %q", err, value, want)
			}
		}
	}
}

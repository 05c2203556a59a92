package guard

import (
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"testing"
	"time"
)

type (
	payee  struct{ Account string }
	parity int
)

func (p parity) MarshalText() ([]byte, error) { return []byte{'0' + byte(p%2)}, nil }

func TestArgumentForms(t *testing.T) {
	for want, arguments := range map[string]any{
		`null`:                         nil,
		`{"a":[1.5,"<é>"],"b":1e+21}`:  map[string]any{"b": 1e21, "a": []any{json.Number("1.50"), "<é>"}},
		`{"a":9007199254740993,"b":1}`: json.RawMessage(`{"b": 1.0, "a": 9007199254740993}`),
		`[9223372036854775807,7]`:      []any{int64(math.MaxInt64), big.NewInt(7)},
		`{"1":"/w==","2":null}`:        map[int][]byte{2: nil, 1: {0xff}},
		"[\"\uFFFD\",\"\uFFFD\"]":      []any{"\uFFFD", json.RawMessage(`"\uFFFD"`)},
		`{"Account":"a","at":"1970-01-01T00:00:00Z"}`: struct {
			At time.Time `json:"at"`
			payee
			Trace chan int `json:"-"`
		}{At: time.Unix(0, 0).UTC(), payee: payee{"a"}},
	} {
		if got, err := encodeArguments(arguments); string(got) != want {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}

func TestArgumentsThatJSONWouldChangeAreRefused(t *testing.T) {
	cycle := map[string]any{}
	cycle["next"] = cycle
	for name, arguments := range map[string]any{
		"NaN": math.NaN(), "function": func() {}, "cycle": cycle,
		"unexported field":      []any{map[string]any{"a": &struct{ amount int }{5}}},
		"error":                 errors.New("a"),
		"method of the pointer": *big.NewInt(5),
		"invalid text":          []string{"\xff"},
		"invalid name":          map[string]int{"\xff": 1},
		"invalid raw text":      json.RawMessage("\"\xff\""),
		"unpaired surrogate":    json.RawMessage(`"\ud800"`),
		"names that collide":    map[parity]int{1: 1, 3: 2},
		"repeated name":         json.RawMessage(`{"a":1,"a":2}`),
		"hidden field": struct {
			payee
			Account string
		}{},
		"promoted method": struct {
			time.Time
			Amount int
		}{},
	} {
		if form, err := encodeArguments(arguments); err == nil {
			t.Errorf("%s became %s", name, form)
		}
	}
}

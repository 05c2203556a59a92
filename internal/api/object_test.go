package api

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestObjectsAreSplitAsEncodingJSONReadsThem(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(7, 7))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	space := func() string { return pick("", "", " ", "\n\t") }
	text := func() string {
		var all strings.Builder
		for range random.IntN(4) {
			all.WriteString(pick("a", `\"`, `\\`, `{`, `}`, `[`, `]`, `:`, `,`, `é`, `\u00e9`, `\ud800`, ` `, `\n`, "\u00a0"))
		}
		return `"` + all.String() + `"`
	}
	var value func(depth int) string
	value = func(depth int) string {
		inner := func() string { return space() + value(depth-1) + space() }
		switch kind := random.IntN(7); {
		case kind == 0 && depth > 0:
			return "[" + inner() + "," + inner() + "]"
		case kind == 1 && depth > 0:
			return "{" + space() + text() + space() + ":" + inner() + "}"
		case kind < 5:
			return text()
		default:
			return pick("null", "true", "-1.5e3", "{}", "[]", "0")
		}
	}
	valid := 0
	for range 20_000 {
		members := make([]string, random.IntN(4))
		for i := range members {
			name := fmt.Sprintf(`%d%s`, i, strings.Trim(text(), `"`))
			if strings.HasSuffix(name, `\`) {
				name += `"`
			}
			members[i] = space() + `"` + name + `"` + space() + ":" + space() + value(2) + space()
		}
		object := space() + "{" + strings.Join(members, ",") + "}" + space()
		if at := random.IntN(len(object)); random.IntN(3) == 0 { // a byte is missing
			object = object[:at] + object[at+1:]
		}
		got, err := parseObject([]byte(object))
		var want map[string]json.RawMessage
		if wrong := json.Unmarshal([]byte(object), &want); wrong != nil {
			require.Error(t, err, object)
			continue
		}
		if err != nil && strings.Contains(err.Error(), "UTF-8") {
			continue // encoding/json would replace invalid UTF-8 with U+FFFD
		}
		require.NoError(t, err, object)
		require.Equal(t, want, got, object)
		for name, value := range want {
			var text *string
			isString := json.Unmarshal(value, &text) == nil && text != nil
			got, ok := stringOf(value)
			require.Equal(t, isString, ok, "%s of %s", name, object)
			if ok {
				require.Equal(t, *text, got)
			}
		}
		valid++
	}
	require.Greater(t, valid, 10_000)
}

func TestWhatIsNoObjectIsRejectedWithItsReason(t *testing.T) {
	t.Parallel()
	for body, reason := range map[string]string{
		"":                          "the body is not valid JSON after byte 0",
		"null":                      "the body is not a JSON object",
		`[{"a":1}]`:                 "the body is not a JSON object",
		`{"a":1`:                    "the body is not valid JSON after byte 6",
		`{"a":1,}`:                  "the body is not valid JSON after byte 6",
		`{"a" 1}`:                   "the body is not valid JSON after byte 5",
		`{"a":1} {"a":2}`:           "the body is not valid JSON after byte 8",
		`{"a":1}]`:                  "the body is not valid JSON after byte 7",
		`{"a":{"b":1,"b":2}}`:       `duplicate field "b"`,
		"{\"a\":\"\xff\"}":          "the body is not UTF-8",
		`{"amount":1,"amount":2}`:   `duplicate field "amount"`,
		`{"a":{"b":1},"\u0061":[]}`: `duplicate field "a"`,
		`{"":null , "" :null}`:      `duplicate field ""`,
	} {
		_, err := parseObject([]byte(body))
		require.EqualError(t, err, reason, body)
	}
}

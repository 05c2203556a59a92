package proxy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/go-openapi/jsonpointer"
	"github.com/gowebpki/jcs"
	"github.com/stretchr/testify/require"
)

var jsonStrings = []string{
	`""`, `"a"`, `"0"`, `"a/b"`, `"ab,"`, `"é"`, `"\ud83d\ude00"`, `"\ue000"`, `"\uffee"`, `"\ud7ff"`, `"支"`,
	`"\u0000\u001f\u007f\u2028<&"`, `"\"\\\/\b\f\n\r\t"`,
}

func generateJSON(random *rand.Rand, depth int) string {
	var parts []string
	switch kind := random.IntN(7); {
	case kind < 3 && depth > 0:
		for _, i := range random.Perm(len(jsonStrings))[:random.IntN(8)] {
			parts = append(parts, jsonStrings[i]+": "+generateJSON(random, depth-1))
		}
		return "{" + strings.Join(parts, ",\n") + "}"
	case kind == 3 && depth > 0:
		for range random.IntN(4) {
			parts = append(parts, generateJSON(random, depth-1))
		}
		return "[" + strings.Join(parts, " ,") + "]"
	case kind == 4:
		return jsonStrings[random.IntN(len(jsonStrings))]
	case kind == 5:
		return []string{"null", "true", "false\n", " 1", "-0.0", "1e21", "1E-6", "1e-7", "1e-107"}[random.IntN(9)]
	default:
		return fmt.Sprintf("%d.%de%d", random.IntN(2000)-1000, random.IntN(1e9), random.IntN(60)-30)
	}
}

// Released proxies stored fingerprints that the package jcs had made.
func TestStoredFingerprintsStayValid(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(88, 2))
	pointers := []string{"/a", "/a", "/", "/0", "/01/a", "/a~1b/0", "/é/😀", "/\ue000", "/😀", "/-"}
	for range 3000 {
		body := []byte(generateJSON(random, 3))
		want, _ := jcs.Transform(body)
		got, _ := (&Rule{Fingerprint: CanonicalJSON}).canonical(body)
		require.Equal(t, string(want), string(got), "%s", body)

		var value any
		require.NoError(t, json.Unmarshal(body, &value))
		fields := map[string]any{}
		for _, text := range pointers {
			pointer, err := jsonpointer.New(text)
			require.NoError(t, err)
			if field, _, err := pointer.Get(value); err == nil {
				fields[text] = field
			}
		}
		selected, err := json.Marshal(fields)
		require.NoError(t, err)
		if want = nil; len(fields) > 0 {
			want, _ = jcs.Transform(selected)
		}
		got, _ = (&Rule{Fingerprint: JSONFields, FingerprintFields: pointers}).canonical(body)
		require.Equal(t, string(want), string(got), "fields of %s", body)
	}
}

// Ten times the members should take at most 15 times as long.
func BenchmarkCanonicalJSON(b *testing.B) {
	for _, order := range []string{"sorted", "shuffled"} {
		for _, count := range []int{6000, 60_000} {
			body := []byte("{")
			for i, name := range rand.New(rand.NewPCG(1, 2)).Perm(count) {
				if order == "sorted" {
					name = i
				}
				body = fmt.Appendf(body, `"k%010d":1,`, name)
			}
			body = append(bytes.TrimSuffix(body, []byte(",")), '}')
			b.Run(fmt.Sprint(order, "/", count), func(b *testing.B) {
				for b.Loop() {
					_, err := (&Rule{Fingerprint: CanonicalJSON}).canonical(body)
					require.NoError(b, err)
				}
			})
		}
	}
}

package proxy

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	jsonStrings = []string{
		`""`, `"a"`, `"0"`, `"a/b"`, `"ab,"`, `"é"`, `"\ud83d\ude00"`, `"\ue000"`, `"\uffee"`, `"\ud7ff"`, `"支"`,
		`"\u0000\u001f\u007f\u2028<&"`, `"\"\\\/\b\f\n\r\t"`,
	}
	jsonLiterals = []string{
		"null", "true", "false\n", " 1", "-0.0", "1e21", "1E-6", "1e-7", "1e-107", "999999999999999", "0e999",
		"0.000000000000000000012", "2.3e-308",
	}
	ambiguousStrings = []string{`"\u0061"`, `"\ud800"`, `"\udc00\ud800"`, `"\ufffd"`, "\"\ufffd\"", "\"\xd6\xd0\""}
	ambiguousNumbers = []string{"9007199254740993", "1.000000000000000", "0.10000000000000001", "1e999", "2e-308"}
)

func pick(random *rand.Rand, usual, rare []string) string {
	if random.IntN(12) == 0 {
		usual = rare
	}
	return usual[random.IntN(len(usual))]
}

func generateJSON(random *rand.Rand, depth int) string {
	var parts []string
	switch kind := random.IntN(7); {
	case kind < 3 && depth > 0:
		for range random.IntN(5) {
			name := pick(random, jsonStrings[:1+random.IntN(len(jsonStrings))], ambiguousStrings)
			parts = append(parts, name+": "+generateJSON(random, depth-1))
		}
		return "{" + strings.Join(parts, ",\n") + "}"
	case kind == 3 && depth > 0:
		for range random.IntN(4) {
			parts = append(parts, generateJSON(random, depth-1))
		}
		return "[" + strings.Join(parts, " ,") + "]"
	case kind == 4:
		return pick(random, jsonStrings, ambiguousStrings)
	case kind == 5:
		return pick(random, jsonLiterals, ambiguousNumbers)
	default:
		return fmt.Sprintf("%d.%de%d", random.IntN(2000)-1000, random.IntN(1e9), random.IntN(60)-30)
	}
}

// generateBody returns JSON, which may be damaged, or nested about as deeply as is allowed.
func generateBody(random *rand.Rand) string {
	body := generateJSON(random, 3)
	at, levels := random.IntN(len(body)), 196+random.IntN(7)
	switch random.IntN(16) {
	case 0:
		return body[:at] + body[at+1:]
	case 1:
		return body[:at] + pick(random, strings.Split(`, : " \ 0 - . e ] } null`, " "), []string{"\ufeff", "\t"}) + body[at:]
	case 2:
		return body + pick(random, []string{" ", "\r\n", " 1", "{}", ",", "]"}, []string{"\x00", "\u00a0"})
	case 3:
		return strings.Repeat("[", levels) + body + strings.Repeat("]", levels)
	case 4:
		return `{"a":1,"b":` + strings.Repeat(`{"b":`, levels) + body + strings.Repeat("}", levels+1)
	case 5, 6, 7:
		return `{"0":2,"a":` + body + "}"
	default:
		return body
	}
}

// Databases hold these fingerprints, and a retry whose fingerprint has changed gets 422. So the expected values must
// never be recorded again. Each has the number of bodies that are not compared raw, and a hash of all fingerprints.
func TestStoredFingerprintsStayValid(t *testing.T) {
	t.Parallel()
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/pay", nil)
	for pointers, want := range map[string]string{
		"":                         "5705 3c3273e61e4f53835995d75bb251f3ac",
		"/a":                       "1973 7f5a8df9e9815741939c9661e217d237",
		"/0 /a/a /a/0":             "2588 ca17482985f9ffaf055a83a3eb286d21",
		"/a /a / /a~1b/0":          "2170 568c1caf6b0949747023b89dfe1d2872",
		"/01 /+1/a /-0 /- /-1 /2":  "620 7baf2087c4461830673c7fbf0346ff06",
		"/é /a/😀 /\ue000 /😀 /a/é/": "397 aa0579d2d6f7c776991d3e1ce0d77928",
	} {
		rule := &Rule{Fingerprint: CanonicalJSON}
		if pointers != "" {
			rule = &Rule{Fingerprint: JSONFields, FingerprintFields: strings.Fields(pointers)}
		}
		random, all, canonical := rand.New(rand.NewPCG(88, 2)), sha256.New(), 0
		for range 10_000 {
			body := []byte(generateBody(random))
			fingerprint := rule.fingerprint(request, body)
			if raw := sha256.Sum256(body); !bytes.Equal(fingerprint, raw[:]) {
				canonical++
			}
			all.Write(fingerprint)
		}
		require.Equal(t, want, fmt.Sprintf("%d %x", canonical, all.Sum(nil)[:16]), pointers)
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

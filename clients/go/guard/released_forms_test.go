package guard

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// bodyKinds generate request bodies. Each checksum covers the forms that version 0.12.0 gives to 1 MiB of them.
var bodyKinds = map[string]struct {
	generate func(*rand.Rand) string
	checksum string
}{
	"valid": {func(random *rand.Rand) string { return spell(random, random, 0) }, "bfd75160a65a8430"},
	"damaged": {func(random *rand.Rand) string {
		body := []byte(spell(random, random, 0))
		body[random.IntN(len(body))] = byte(random.IntN(256))
		return string(body) + choose(random, "", "", " ", "1", "{}", "]")
	}, "d2593fd244e4cad7"},
	"numbers": {func(random *rand.Rand) string {
		number := math.Float64frombits(random.Uint64())
		return "[" + choose(random,
			strconv.FormatFloat(number, 'e', random.IntN(18), 64),
			strconv.FormatFloat(random.NormFloat64()*math.Pow10(random.IntN(34)-10), 'f', random.IntN(20), 64),
			fmt.Sprintf("%de%d", random.IntN(1000)-500, random.IntN(700)-350),
			fmt.Sprintf("%dE%+d", random.IntN(1000), random.IntN(40)-15),
			choose(random, "-0", "-0.0e9", "0e999", "1e21", "1e-7", "0.000001", "9007199254740993", "01", "1."),
		) + "]"
	}, "db1d21a1a47b43b3"},
	"names": {func(random *rand.Rand) string {
		members := make([]string, random.IntN(5))
		for i := range members {
			members[i] = spellOddString(random) + ":" + spellOddString(random)
		}
		return "{" + strings.Join(members, ",") + "}"
	}, "801ed744190a72f7"},
	"deep": {func(random *rand.Rand) string {
		depth, pair := maxDepth-2+random.IntN(5), choose(random, [2]string{"[", "]"}, [2]string{`{"":`, "}"})
		return strings.Repeat(pair[0], depth) + choose(random, "1", "[]", "{}", "[1]", `{"b":1,"a":2}`) +
			strings.Repeat(pair[1], depth)
	}, "a93538004b4de0d9"},
}

func choose[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// spellOddString returns a JSON string that may have invalid UTF-8, or characters whose order depends on the encoding.
func spellOddString(random *rand.Rand) string {
	text := `"`
	for range random.IntN(3) {
		text += choose(random, "a", `\u0061`, "\xff", "\xe8\x8c", "\xed\xa0\x80", "\uFFFD", `\ufffd`, `\ud83d`,
			`\ude00`, "😀", "～", "\uE000", `\/`, `\b`, `\u001F`, "\x7f", "\u2029", "<", "&")
	}
	return text + `"`
}

// A form's hash is stored with its key, and the downstream key derives from that hash. So if a form changed, a retry
// after an upgrade would get 422, or charge under another reference.
func TestFormsAreThoseOfTheRelease(t *testing.T) {
	for name, kind := range bodyKinds {
		random, sum := rand.New(rand.NewPCG(1, 2)), sha256.New()
		for size := 0; size < 1<<20; {
			body := []byte(kind.generate(random))
			size += len(body)
			form, isExact := normalize(body)
			_, _ = fmt.Fprintf(sum, "%q %t\n", form, isExact)
		}
		if got := fmt.Sprintf("%.8x", sum.Sum(nil)); got != kind.checksum {
			t.Errorf("the forms of %s bodies have the checksum %s, want %s", name, got, kind.checksum)
		}
	}
}

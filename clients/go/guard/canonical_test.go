package guard

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestCanonicalForms(t *testing.T) {
	text, err := os.ReadFile("../../testdata/fingerprints.json")
	var vectors struct {
		Cases []struct {
			Name, Canonical string
			Body            []byte
		}
	}
	if err != nil || json.Unmarshal(text, &vectors) != nil || len(vectors.Cases) == 0 {
		t.Fatal("cannot read the shared vectors: ", err)
	}
	for _, c := range vectors.Cases {
		if got := string(canonicalize(c.Body)); got != c.Canonical {
			t.Errorf("%s: got %q, want %q", c.Name, got, c.Canonical)
		}
	}
}

// spell returns random JSON text. The generator `meaning` chooses the value, and `style` chooses how it is written.
func spell(meaning, style *rand.Rand, depth int) string {
	space := []string{"", " ", "\n\t"}[style.IntN(3)]
	switch kind := meaning.IntN(6 - 2*(depth/4)); kind {
	case 0:
		return []string{"true", "false", "null"}[meaning.IntN(3)] + space
	case 1, 2:
		digits, exponent := 1+meaning.Int64N(1e12), meaning.IntN(80)-40
		return []string{"", "-"}[kind-1] + []string{
			fmt.Sprintf("%de%d", digits, exponent), fmt.Sprintf("%d0.0E%+d", digits, exponent-1),
		}[style.IntN(2)]
	case 3:
		return space + spellString(meaning, style, "")
	case 4:
		elements := make([]string, meaning.IntN(4))
		for i := range elements {
			elements[i] = spell(meaning, style, depth+1)
		}
		return "[" + strings.Join(elements, ","+space) + "]"
	}
	members := make([]string, meaning.IntN(5))
	for i := range members {
		members[i] = spellString(meaning, style, fmt.Sprint(i)) + ":" + spell(meaning, style, depth+1)
	}
	style.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	return "{" + strings.Join(members, ",") + space + "}"
}

func spellString(meaning, style *rand.Rand, suffix string) string {
	characters, text := []rune("a,<\"\\\n\x00\x7fé茶\u2028～😀"), `"`
	for range meaning.IntN(4) {
		character := characters[meaning.IntN(len(characters))]
		if character >= ' ' && character != '"' && character != '\\' && style.IntN(2) == 0 {
			text += string(character)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, character) {
			text += fmt.Sprintf(`\u%04X`, unit)
		}
	}
	return text + suffix + `"`
}

func TestCanonicalFormKeepsOnlyTheMeaning(t *testing.T) {
	style := rand.New(rand.NewPCG(1, 2))
	for seed := range uint64(3000) {
		one, other := spell(rand.New(rand.NewPCG(seed, 0)), style, 0), spell(rand.New(rand.NewPCG(seed, 0)), style, 0)
		form := canonicalize([]byte(one))
		if string(form) != string(canonicalize([]byte(other))) {
			t.Fatalf("%s and %s have different forms", one, other)
		}
		damaged := []byte(one)
		damaged[style.IntN(len(damaged))] = byte(style.IntN(256))
		for _, body := range [][]byte{[]byte(one), damaged} {
			var before, after any
			if form = canonicalize(body); form == nil && string(body) != one {
				continue
			}
			if json.Unmarshal(body, &before) != nil || json.Unmarshal(form, &after) != nil || !reflect.DeepEqual(before, after) {
				t.Fatalf("%q became %q", body, form)
			}
		}
	}
}

func BenchmarkCanonicalize(b *testing.B) {
	for _, count := range []int{6000, 60000} {
		var members strings.Builder
		for i := range count {
			fmt.Fprintf(&members, `"%d":1,`, i)
		}
		for _, depth := range []int{0, maxDepth - 1} {
			body := []byte(strings.Repeat(`{"a":`, depth) + "{" + members.String() + `"":1}` + strings.Repeat("}", depth))
			b.Run(fmt.Sprintf("members=%d/depth=%d", count, depth), func(b *testing.B) {
				for b.Loop() {
					if canonicalize(body) == nil {
						b.Fatal("the body was not read as JSON")
					}
				}
			})
		}
	}
}

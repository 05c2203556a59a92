package orderlist

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrdersFileAsPeopleExportIt(t *testing.T) {
	t.Parallel()
	const a, b = "2026122500000017", "b-2"
	for _, form := range []string{
		"A\nB", "\ufeffB\r\n\r\n A \r\n", "A\rB\r", "=\"A\"\n'B\n", "`A\n\"B\"\n", "单号\nA\nB\n",
		"id,order_id\n1,A\n2,B\n", "sep=;\nAmount;Order ID\n1,00;\"=\"\"A\"\"\"\n2,00;B\n", "note\torderId\n\tA\nx, y\tB\n",
		"note,order_id\n\"two\nlines\",A\n,B\nno order,\n",
		" amount | order_id\n--------+---------\n     10 | A\n     20 | B\n(2 rows)\n",
		"+----+\n| order_id | n |\n+----+\n| A | 1 |\n| B | 2 |\n+----+\n",
		"交易时间,微信订单号,商户订单号,金额\n`2026-12-25,`42,`A,`1\n`2026-12-25,`43,`B,`1\n总单数,总金额,退款\n",
		"#\xd5\xcb\xba\xc5\n\xbd\xbb\xd2\xd7\xba\xc5,\xc9\xcc\xbb\xa7\xb6\xa9\xb5\xa5\xba\xc5\n1\t,A\t\n2\t,B\t\n#end\n", // GBK
		// In GBK: the totals of a WeChat Pay bill, and psql's count of rows.
		"a,b,order_id,c\n`1,`2,`A,`1\n`1,`3,`B,`1\n\xd7\xdc\xb5\xa5\xca\xfd,x,y\n`2,`2,`0\n",
		"A\nB\n(2 \xd0\xd0\xbc\xc7\xc2\xbc)\n",
		`[A, "B"]`, `{"orders": [A, "B"], "errors": [], "total": 2}`, `{"data": {"list": [{"orderId": "A"}, {"metadata": {"order_id": "B"}}]}}`,
		"{\"order_id\": \"A\", \"tags\": [\"x\"]}\n{\"order_id\": \"B\"}\n", "{\"orders\": [A]}\n{\"orders\": [\"B\"]}", `{"order_ids": [A, "B"]}`,
		"n,order_id\n1,A\norder_id,n\nB,2\n", "A\norder_id\nB\n", "order_id,note\nA\nB,,\n", "```csv\norder_id\nA\nB\n```\n", "\u200bA\u00a0\nB",
		`[{"id": 1, "order_id": "A"}, {"order_id": "B"}]`,
	} {
		content := regexp.MustCompile(`\b[AB]\b`).ReplaceAllStringFunc(form, func(name string) string { return map[string]string{"A": a, "B": b}[name] })
		ids, warnings, err := Read(strings.NewReader(content))
		require.NoError(t, err, "%q", form)
		require.Equal(t, []string{a, b}, ids, "%q", form)
		require.Empty(t, warnings, "%q", form)
	}
	for content, want := range map[string]string{
		"": "no order ID", "order_id\n": "no order ID", "PK\x03\x04\x14\x00": "not a text file", "a\n" + strings.Repeat("a", 65): "line 2",
		"n,order_id\n2,订单\n": "no order ID", "n,order_id\n\"1,a\n2,b\n": "not closed", `[{"id": 1}]`: "item 1",
		`["100200","100201","100202",]`: "line 1 is not valid JSON", "[\n100200,\n100201\n100202]": "line 4 is not valid JSON", "['1', '2']": "not valid JSON",
		`["100200", "1002`: "not valid JSON", "{\"order_id\": 1}\n{order_id: 2}\n": "line 2 is not valid JSON", `[{"id": 1, "tags": ["x"]}]`: "item 1",
		"{\"order_id\": 1}\n{\"id\": 2, \"tags\": [3]}": "item 2", "order_id,note\n1,\"x\n2,y\n3,z\n": "line 2 has a quotation mark that is not closed",
		"2.02612E+15": "rounded", "order_id;n\n2,02612E+15;1": "rounded", "202612250000001000\n202612250000002000": "rounded",
	} {
		_, _, err := Read(strings.NewReader(content))
		require.ErrorContains(t, err, want, "%q", content)
	}
	for content, want := range map[string][]string{
		"订单号,金额\nL1,10\n合计,10\n": {"L1"},
		"7,a-1\n8;b-2;10,00\n":   {"a-1", "b-2", "7,a-1"}, "2026122500000010": {"2026122500000010"}, "\xff\xfea\x00\t\x00b\x00": {"a", "b"},
	} {
		ids, warnings, err := Read(strings.NewReader(content))
		require.NoError(t, err)
		require.Subset(t, ids, want)
		require.Len(t, warnings, 1, "%q", content)
	}
}

func TestOrdersFileKeepsEveryIDOfARandomTable(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(50, 0))
	text := func(alphabet string) string {
		letters := []rune(alphabet)
		picked := make([]rune, random.IntN(12))
		for i := range picked {
			picked[i] = letters[random.IntN(len(letters))]
		}
		return "x" + string(picked) + "x"
	}
	for range 200 {
		var table strings.Builder
		var want []string
		writer, width := csv.NewWriter(&table), 2+random.IntN(4)
		writer.Comma, writer.UseCRLF = rune(separators[random.IntN(len(separators))]), random.IntN(2) == 0
		column, row := random.IntN(width), slices.Repeat([]string{"other"}, width)
		row[column] = "Order ID"
		for n := range 6 {
			require.NoError(t, writer.Write(row))
			if n > 0 {
				want = append(want, row[column])
			}
			for i := range row {
				row[i] = text("a1 ,;|\t\"\n茶")
			}
			row[column] = text(`a1-_ ,;|"'`)
		}
		writer.Flush()
		ids, _, err := Read(strings.NewReader(table.String()))
		require.NoError(t, err, table.String())
		require.Subset(t, ids, want, table.String())
		for _, id := range ids {
			require.Contains(t, strings.Join(want, "\n"), id, "no other column is read: %s", table.String())
		}
	}
}

func TestAnAmbiguousFileGivesEveryReading(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]struct{ ids, warning string }{
		"customer,order_id,amount\nAnn,100200,10\nLee, Bo,100201,12\n": {"100200 100201", "line 3 has 4 cells and its header has 3"},
		"customer,order_id,amount\nAnn,100200,10\n100201,12\n":         {"100200 100201", "line 3 has 2 cells and its header has 3"},
		"order_id,amount\n100,200,10\n":                                {"100200", "line 2 has 3 cells"},
		"order_id,order_no,amount\n200,100200,10\n":                    {"200 100200", ""},
		"100200\n100201 refunded\n":                                    {"100200 100201", `"100201 refunded" can be read in several ways`},
		"100200\n订单１００２０１（已退款）\n":                                      {"100200 100201", ""},
		"100200 100201 100202":                                         {"100200 100201 100202", "several ways"},
		"order_id   amount\n100200     10\n100201     12\n":            {"100200 100201", "several ways"},
		"100200.0\n":                      {"100200", "several ways"},
		"\"100,200\"\n\"1,00,201\"\n":     {"100200 100201", "several ways"},
		"#100200\n":                       {"100200 #100200", "several ways"},
		"order_id,note\n#100200\n#A1,x\n": {"100200 #100200 A1", "line 2 has 1 cells"},
		"[100200.0]":                      {"100200", "several ways"},
		"{3F25-04E0}\n[eu]1001\n":         {"{3F25-04E0} [eu]1001", "several ways"},
	} {
		ids, warnings, err := Read(strings.NewReader(content))
		require.NoError(t, err, "%q", content)
		require.Subset(t, ids, strings.Fields(want.ids), "%q", content)
		require.Contains(t, strings.Join(warnings, "\n"), want.warning, "%q", content)
	}
}

// However a person formats the IDs, the file is either refused or read without missing
// any.
func TestNoIDIsMissed(t *testing.T) {
	t.Parallel()
	accepted := 0
	const files = 3000
	for seed := range uint64(files) {
		random := rand.New(rand.NewPCG(seed, 0))
		want, content := writeRandomList(random)
		ids, _, err := Read(strings.NewReader(content))
		if err != nil {
			require.Regexp(t, `^line \d+ (is not valid JSON|has a quotation mark)`, err.Error(), "seed %d:\n%s", seed, content)
			continue
		}
		accepted++
		require.Subset(t, ids, want, "seed %d:\n%s", seed, content)
	}
	require.Greater(t, accepted, files*3/4)
}

func writeRandomList(random *rand.Rand) (ids []string, content string) {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	var cells []string
	for range 1 + random.IntN(5) {
		high, low := 1+random.IntN(999), random.IntN(1000)
		id := fmt.Sprintf("%s%d%03d", pick("", "", "A", "tea-"), high, low)
		cell := fmt.Sprintf(pick("%s", "%s", "#%s", " %s ", "%s refunded", "Order: %s", "%s（已退款）", "'%s"), id)
		if id[0] <= '9' && random.IntN(3) == 0 {
			cell = fmt.Sprintf(pick("%d%03d.0", "%d,%03d", "%d.%03d,00", "%d\u202f%03d"), high, low)
		}
		ids, cells = append(ids, id), append(cells, cell)
	}
	newline, separator := pick("\n", "\r\n"), pick(",", ";", "\t", "|", "   ")
	var lines []string
	switch random.IntN(4) {
	case 0:
		return ids, strings.Join(cells, newline)
	case 1:
		for _, cell := range cells {
			quoted, _ := json.Marshal(cell) // a string cannot fail
			lines = append(lines, fmt.Sprintf(pick(`{"order_id":%s}`, `{"order_id":7,"order_no":%s}`, `{"a":{"订单号":%s}}`), quoted))
		}
		array := "[" + strings.Join(lines, ","+newline) + pick("]", "]", "]", ",]", "")
		return ids, pick(array, `{"orders":`+array+"}", strings.Join(lines, newline))
	}
	width := 1 + random.IntN(4)
	column, header := random.IntN(width), slices.Repeat([]string{"other"}, width)
	header[random.IntN(width)] = pick("other", "order_id")
	header[column] = pick("Order No", "order_id", "商户订单号", "unheard of")
	if header[column] == "unheard of" {
		header = slices.Repeat([]string{"other"}, width)
	}
	lines = []string{strings.Join(header, separator)}
	for _, cell := range cells {
		var row []string
		drops := random.IntN(4) == 0 // if false, the row may have too many cells instead of too few
		for i := range width {
			switch {
			case i == column && strings.Contains(cell, separator) && (drops || !slices.ContainsFunc(header, isOrderColumn)):
				row = append(row, `"`+cell+`"`)
			case i == column:
				row = append(row, cell)
			case !drops:
				row = append(row, pick("10", "", "Ann", "Lee"+separator+" Bo", `"x`+separator+`y"`, "茶", `5" disk`))
			}
		}
		lines = append(lines, strings.Join(row, separator))
	}
	return ids, strings.Join(lines, newline)
}

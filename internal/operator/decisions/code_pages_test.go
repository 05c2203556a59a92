package decisions_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"

	"github.com/payonce/payonce/internal/operator/decisions"
)

var (
	gbk, big5, western = simplifiedchinese.GB18030, traditionalchinese.Big5, charmap.Windows1252
	unicodes           = []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	}
)

// readRelease reads a file that releases one key, and has one more column.
func readRelease(t *testing.T, saveAs encoding.Encoding, title, cell string) ([]decisions.Row, error) {
	text := "scope,key,attempt,action," + title + "\r\n1,k,a1,release," + cell + "\r\n"
	if saveAs == unicodes[2] {
		text = strings.ReplaceAll(text, ",", "\t")
	}
	saved, err := saveAs.NewEncoder().String(text)
	require.NoError(t, err)
	rows, _, err := decisions.Read(strings.NewReader(saved))
	return rows, err
}

func TestMisplacedResponseIsFoundInEachEncoding(t *testing.T) {
	t.Parallel()
	for page, columns := range map[encoding.Encoding]map[string]string{
		gbk:     {"状态": "201", "状态码": "201", "响应": "{}", "响应体": "done", "狀態": "201"},
		big5:    {"狀態": "201", "回應": "{}", "響應體": "done"},
		western: {"Code de réponse": "201 Créé"},
	} {
		for title, cell := range columns {
			for _, saveAs := range append([]encoding.Encoding{page}, unicodes...) {
				_, err := readRelease(t, saveAs, title, cell)
				require.ErrorContains(t, err, "a response is read only from", saveAs)
			}
		}
	}
}

func TestNotesAreReadInEachEncoding(t *testing.T) {
	t.Parallel()
	for page, columns := range map[encoding.Encoding]map[string]string{
		gbk:     {"金额": "200", "状态": "404", "渠道状态": "未支付", "备注": "张喆已核对，没有这笔交易"},
		big5:    {"金額": "200", "狀態": "未付款", "備註": "已核對，沒有這筆交易"},
		western: {"Gebühr": "200", "Vérifié par": "Zoë Müller – 5 €", "Observação": "não há cobrança"},
	} {
		for title, cell := range columns {
			for _, saveAs := range append([]encoding.Encoding{page}, unicodes...) {
				rows, err := readRelease(t, saveAs, title, cell)
				require.NoError(t, err, saveAs)
				require.True(t, utf8.ValidString(rows[0].Ignored), saveAs)
				if saveAs != page {
					require.Equal(t, title+" = "+cell, rows[0].Ignored, saveAs)
				}
			}
		}
	}
	_, err := readRelease(t, japanese.ShiftJIS, "金額", "200")
	require.NoError(t, err)
}

func TestTextToStoreIsRefusedInACodePage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		page   encoding.Encoding
		reason string
	}{
		{gbk, "没有这笔交易"}, {big5, "沒有這筆交易"}, {western, "non débité"},
	} {
		_, err := readRelease(t, c.page, "reason", c.reason)
		require.ErrorContains(t, err, "line 2: the reason is not UTF-8: save the file as")
		for _, saveAs := range unicodes {
			rows, err := readRelease(t, saveAs, "reason", c.reason)
			require.NoError(t, err)
			require.Equal(t, c.reason, rows[0].Reason)
		}
	}
}

func TestAppendedFilesMayDifferInEncoding(t *testing.T) {
	t.Parallel()
	appended, err := gbk.NewEncoder().String("scope,key,attempt,action,渠道状态\n1,k,a1,release,未支付\n")
	require.NoError(t, err)
	rows, _, err := decisions.Read(strings.NewReader(sample + appended))
	require.NoError(t, err)
	require.JSONEq(t, `{"tea":"茶"}`, string(rows[0].Body))
	require.Contains(t, rows[2].Ignored, "状态 = ")
}

// Whatever else a title says, a misplaced response is found, and a note is accepted.
func TestAnyTitleInACodePage(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(115, 5))
	for page, word := range map[encoding.Encoding]string{gbk: "状态", big5: "狀態"} {
		for range 500 {
			other := ""
			for range 1 + random.IntN(4) {
				han := string(0x4e00 + random.Int32N(0x5000))
				if _, err := page.NewEncoder().String(han); err == nil {
					other += han
				}
			}
			_, err := readRelease(t, page, other+word, "201")
			require.ErrorContains(t, err, "a response is read only", other)
			rows, err := readRelease(t, page, other, "201")
			require.NoError(t, err, other)
			require.True(t, utf8.ValidString(rows[0].Ignored), other)
		}
	}
}

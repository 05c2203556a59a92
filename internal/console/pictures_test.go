//go:build slow

package console_test

import (
	"bytes"
	"flag"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite the pictures in docs/images")

// pictures takes the screenshot of the overview page for the documentation. The screenshots for the READMEs are taken
// in the newcomer test.
func pictures(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	for _, orderID := range []string{"tea-1001", "tea-1002", "tea-1003"} {
		require.Equal(t, http.StatusCreated, r.charge("alipay", "pay-"+orderID, orderID))
	}
	r.inDoubt("pay-tea-1006", "tea-1006")
	b := newBrowser(t)
	b.open(r.URL() + "/console")
	b.logIn("Ann", password)
	for _, orderID := range []string{"tea-1001", "tea-1002", "tea-1006"} {
		b.open(r.URL() + "/console/order?id=" + orderID)
		b.submit("form[action='/console/ask'] button")
	}
	b.fill("#amount", "2.50")
	b.submit("#refund button")
	b.submit("button.grave")
	require.Contains(t, b.text("#refunded"), "¥2.50 was refunded.")
	_, err := r.conn.Exec(t.Context(), `
		SELECT payments.open_case('shop', 'oversold', 'tea-1002', NULL, NULL, '{}'),
		       payments.open_case('shop', 'second_payment', 'tea-1001', NULL, NULL,
		           '{"provider": "wechat", "trade_no": "4200002026122012345678", "amount": 1050, "currency": "CNY"}'),
		       payments.open_case('shop', 'dispute', 'tea-1003', NULL, NULL, pg_catalog.jsonb_build_object(
		           'provider', 'stripe', 'amount', 1050, 'currency', 'CNY', 'reason', 'product_not_received',
		           'respond_by', pg_catalog.clock_timestamp() + interval '2 days'))`)
	require.NoError(t, err)
	r.awaitFigures()
	b.scheme("dark")
	b.open(r.URL() + "/console")
	recordPicture(t, b, "console-cases.en.png", 846)
}

// recordPicture takes a picture of the open page, and writes it to docs/images if -update is set.
func recordPicture(t *testing.T, b *browser, name string, height int64) {
	t.Helper()
	taken := fewColours(t, b.picture(1200, height))
	require.Greater(t, len(taken), 5_000, "it shows something")
	if *update {
		require.NoError(t, os.WriteFile(filepath.Join("../../docs/images", name), taken, 0o644))
	}
}

// fewColours shrinks a PNG by reducing it to its 256 most common colours.
func fewColours(t *testing.T, content []byte) []byte {
	t.Helper()
	full, err := png.Decode(bytes.NewReader(content))
	require.NoError(t, err)
	number := map[color.Color]int{}
	bounds := full.Bounds()
	for y := bounds.Min.Y; y < bounds.Max.Y; y++ {
		for x := bounds.Min.X; x < bounds.Max.X; x++ {
			number[full.At(x, y)]++
		}
	}
	palette := make(color.Palette, 0, len(number))
	for c := range number {
		palette = append(palette, c)
	}
	slices.SortFunc(palette, func(a, b color.Color) int { return number[b] - number[a] })
	small := image.NewPaletted(bounds, palette[:min(256, len(palette))])
	draw.Draw(small, bounds, full, bounds.Min, draw.Src)
	var out bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.BestCompression}
	require.NoError(t, encoder.Encode(&out, small))
	return out.Bytes()
}

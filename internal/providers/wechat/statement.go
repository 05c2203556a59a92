package wechat

import (
	"bufio"
	"compress/gzip"
	"context"
	"crypto/sha1" //nolint:gosec // WeChat Pay tells this hash and no other
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/wechatpay-apiv3/wechatpay-go/core"
	"github.com/wechatpay-apiv3/wechatpay-go/core/option"

	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Statements = (*Provider)(nil)

// bills are the reports with their paths (pages 4012084430 and 4013071254).
var bills = map[string]string{
	"tradebill":    "/v3/bill/tradebill?bill_type=ALL",
	"fundflowbill": "/v3/bill/fundflowbill?account_type=BASIC",
}

// StatementReports implements psp.Statements. The first report lists the buyers' payments, and the second
// lists each change of the account's balance.
func (p *Provider) StatementReports() []string { return []string{"tradebill", "fundflowbill"} }

// billLocation is a bill's download URL and the hash of its uncompressed content.
type billLocation struct {
	HashType  string `json:"hash_type"`
	HashValue string `json:"hash_value"`
	Address   string `json:"download_url"`
}

// Statement implements psp.Statements.
func (p *Provider) Statement(ctx context.Context, report string, day time.Time, into io.Writer) error {
	path, known := bills[report]
	if !known {
		return fmt.Errorf("wechat: there is no report %q", report)
	}
	place, err := p.askForBill(ctx, path+"&tar_type=GZIP&bill_date="+day.Format(time.DateOnly))
	if err != nil {
		return err
	}
	response, err := p.download(ctx, place.Address)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	return unpacked(place, response, into)
}

func (p *Provider) askForBill(ctx context.Context, path string) (billLocation, error) {
	result, err := p.client.Get(ctx, "https://api.mch.weixin.qq.com"+path)
	if result != nil && result.Response != nil {
		defer func() { _ = result.Response.Body.Close() }()
	}
	if refused, ok := errors.AsType[*core.APIError](err); ok {
		switch refused.Code {
		case "NO_STATEMENT_EXIST":
			return billLocation{}, fmt.Errorf("wechat: %s: %w", refused.Code, psp.ErrStatementEmpty)
		case "SYSTEM_ERROR", "FREQUENCY_LIMITED", "RATELIMIT_EXCEEDED":
			return billLocation{}, fmt.Errorf("wechat: %s: %w", refused.Code, psp.ErrStatementBusy)
		case "STATEMENT_CREATING":
			return billLocation{}, fmt.Errorf("wechat: %s: %w", refused.Code, psp.ErrStatementLater)
		}
		return billLocation{}, fmt.Errorf("wechat: request the bill: %s: %s", refused.Code, refused.Message)
	}
	if err != nil {
		return billLocation{}, fmt.Errorf("wechat: request the bill: %w", err)
	}
	var place billLocation
	if err := json.NewDecoder(result.Response.Body).Decode(&place); err != nil {
		return billLocation{}, fmt.Errorf("wechat: read where the bill is: %w", err)
	}
	if !psp.IsAddress(place.Address) || place.HashType != "SHA1" {
		return billLocation{}, errors.New("wechat: the response has no address of the bill with its SHA1")
	}
	return place, nil
}

// download fetches a bill's file with a signed request. WeChat Pay does not sign the file, so the caller must check it
// against the hash in billLocation.
func (p *Provider) download(ctx context.Context, address string) (*http.Response, error) {
	key, errKey := readPrivateKey(p.config.PrivateKey)
	files, errClient := redirected(psp.Downloader(p.config.Client), p.config.BaseURL)
	if err := errors.Join(errKey, errClient); err != nil {
		return nil, err
	}
	client, err := core.NewClient(ctx, option.WithMerchantCredential(p.config.MchID, p.config.CertSerial, key),
		option.WithoutValidator(), option.WithHTTPClient(files))
	if err != nil {
		return nil, errors.New("wechat: the SDK refuses the settings")
	}
	result, err := client.Get(ctx, address)
	if err != nil {
		if result != nil && result.Response != nil {
			_ = result.Response.Body.Close()
		}
		return nil, fmt.Errorf("wechat: download the bill: %w", err)
	}
	return result.Response, nil
}

// hashText hashes a bill's uncompressed content. The HTTP client may already have decompressed the file.
func hashText(hash io.Writer, file *bufio.Reader) error {
	var text io.Reader = file
	if start, err := file.Peek(2); err == nil && string(start) == "\x1f\x8b" {
		if text, err = gzip.NewReader(file); err != nil {
			return fmt.Errorf("wechat: unpack the bill: %w", err)
		}
	}
	if _, err := io.Copy(hash, io.LimitReader(text, psp.MaxStatement)); err != nil {
		return fmt.Errorf("wechat: unpack the bill: %w", err)
	}
	return nil
}

// unpacked writes the file as received and verifies its content against the hash.
func unpacked(place billLocation, response *http.Response, into io.Writer) error {
	reader, writer := io.Pipe()
	hash := sha1.New() //nolint:gosec // as above
	hashed := make(chan error, 1)
	go func() {
		err := hashText(hash, bufio.NewReader(reader))
		_ = reader.CloseWithError(err)
		hashed <- err
	}()
	err := psp.CopyStatement(io.MultiWriter(into, writer), response)
	_ = writer.CloseWithError(err)
	if errHash := <-hashed; err == nil && errHash != nil {
		err = errHash
	}
	if err == nil && !strings.EqualFold(hex.EncodeToString(hash.Sum(nil)), place.HashValue) {
		err = errors.New("wechat: the bill is not the one that was asked for: its SHA1 differs")
	}
	return err
}

package alipay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	sdk "github.com/smartwalle/alipay/v3"

	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Statements = (*Provider)(nil)

// StatementReports implements psp.Statements. The first report lists the buyers' payments, and the second
// lists each change of the account's balance.
func (p *Provider) StatementReports() []string { return []string{"trade", "signcustomer"} }

// billQuery requests the download URL of a bill
// (opendocs.alipay.com/open/api_15/alipay.data.dataservice.bill.downloadurl.query).
type billQuery struct {
	sdk.AuxParam
	BillType string `json:"bill_type"`
	BillDate string `json:"bill_date"`
	Secure   string `json:"secure"`
}

func (billQuery) APIName() string           { return "alipay.data.dataservice.bill.downloadurl.query" }
func (billQuery) Params() map[string]string { return nil }

type billAnswer struct {
	sdk.Error
	Address string `json:"bill_download_url"`
}

// billCodes gives the statement error for each sub_code that explains a missing bill. BILL_NOT_EXIST can mean that the
// day has no bill, or that Alipay is still generating it.
var billCodes = map[string]error{
	"NO_BILL_DATA":                  psp.ErrStatementEmpty,
	"BILL_NOT_EXIST":                psp.ErrStatementAbsent,
	"BILL_DATE_BEFORE_REGISTRATION": psp.ErrStatementAbsent,
	"SYSTEM_RATE_LIMIT":             psp.ErrStatementBusy,
	"USER_RATE_LIMIT":               psp.ErrStatementBusy,
	"UNKNOWN_ERROR":                 psp.ErrStatementBusy,
}

// codeNoSuchBills is Alipay's error for an account that has no bills yet. Bills begin once the merchant has signed up
// for a payment product and received a payment through it.
const codeNoSuchBills = "TYPE_NOT_SUPPORTED"

// normalizeBillCode converts a sub_code to its documented spelling. Alipay sends isp.bill_not_exist, for
// example, but documents BILL_NOT_EXIST.
func normalizeBillCode(code string) string {
	for _, prefix := range []string{"isp.", "isv.", "ACQ."} {
		code = strings.TrimPrefix(code, prefix)
	}
	return strings.ToUpper(code)
}

// explainMissingBill returns the statement error for a sub_code, or nil if the code is not in billCodes.
func explainMissingBill(code string) error { return billCodes[normalizeBillCode(code)] }

// Statement implements psp.Statements. The download URL is valid for 30 seconds and needs no signature.
func (p *Provider) Statement(ctx context.Context, report string, day time.Time, into io.Writer) error {
	reply, err := send[billAnswer](ctx, p, billQuery{BillType: report, BillDate: day.Format(time.DateOnly), Secure: "true"})
	var unsigned *sdk.Error
	switch {
	case errors.As(err, &unsigned) && unsigned != nil:
		reply = &billAnswer{Error: *unsigned}
	case err != nil:
		return fmt.Errorf("alipay: request the bill: %w", err)
	case reply == nil:
		return errors.New("alipay: request the bill: the response is empty")
	}
	if reply.IsFailure() {
		if known := explainMissingBill(reply.SubCode); known != nil {
			return fmt.Errorf("alipay: %s: %w", reply.SubCode, known)
		}
		return fmt.Errorf("alipay: request the bill: %s %s: %s", reply.Code, reply.SubCode, reply.SubMsg)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, reply.Address, nil)
	if err != nil || !psp.IsAddress(reply.Address) {
		return errors.New("alipay: the response has no address of the bill")
	}
	response, err := psp.Downloader(p.config.Client).Do(request)
	if err != nil {
		return fmt.Errorf("alipay: download the bill: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	return psp.CopyStatement(into, response)
}

package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"unicode/utf8"

	"github.com/gorilla/mux"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
)

func isSKU(text string) bool {
	return text != "" && utf8.ValidString(text) && utf8.RuneCountInString(text) <= maxSKU && storable(text)
}

// pathSKU reads the SKU of a path. If it returns false, it has already written the error response.
func pathSKU(w http.ResponseWriter, r *http.Request) (string, bool) {
	sku, err := url.PathUnescape(mux.Vars(r)["sku"])
	if err != nil || !isSKU(sku) {
		httpserver.WriteProblem(w, *invalidField("sku", "must have 1 to 128 characters of UTF-8, without U+0000"))
		return "", false
	}
	return sku, true
}

func unknownSKU(outcome guard.Outcome, sku string) problem {
	return problem{SKU: sku, Problem: problemByOutcome[outcome].Detail(fmt.Sprintf("Unknown SKU %q. Set its stock first: PUT /v1/stock/%s", sku, url.PathEscape(sku)))}
}

// listStock is GET /v1/stock.
func (api *API) listStock(w http.ResponseWriter, r *http.Request) {
	var from cursor
	merchant, limit, ok := api.readList(w, r, parameters{"cursor": from.parameter()})
	if !ok {
		return
	}
	// Appending \x01 gives the smallest SKU that sorts after the cursor's.
	found, err := api.payments.ListStock(r.Context(), api.payments.AccountOf(merchant), from.ID+"\x01", limit+1)
	if err != nil {
		api.failDatabase(w, r, err)
		return
	}
	writePage(w, "stock", found, limit, func(s payments.Stock) (any, cursor) { return s, cursor{ID: s.SKU} })
}

// getStock is GET /v1/stock/{sku}.
func (api *API) getStock(w http.ResponseWriter, r *http.Request) {
	merchant, ok := api.authenticate(w, r)
	if !ok {
		return
	}
	sku, ok := pathSKU(w, r)
	if !ok {
		return
	}
	switch stock, err := api.payments.GetStock(r.Context(), api.payments.AccountOf(merchant), sku); {
	case errors.Is(err, payments.ErrNotFound):
		httpserver.WriteProblem(w, unknownSKU(payments.SKUUnknown, sku))
	case err != nil:
		api.failDatabase(w, r, err)
	default:
		writeJSON(w, stock)
	}
}

// putStock is PUT /v1/stock/{sku}. Its idempotency key keeps a late retry from undoing a sale.
func (api *API) putStock(w http.ResponseWriter, r *http.Request) {
	if request, ok := api.authenticateWithKey(w, r); ok {
		api.changeStock(w, r, payments.StockChange{Guard: request}, "on_hand", 0)
	}
}

// adjustStock is POST /v1/stock/{sku}/adjustments.
func (api *API) adjustStock(w http.ResponseWriter, r *http.Request) {
	if request, ok := api.authenticateWithKey(w, r); ok {
		api.changeStock(w, r, payments.StockChange{Guard: request, Relative: true}, "delta", -maxAmount)
	}
}

func (api *API) changeStock(w http.ResponseWriter, r *http.Request, change payments.StockChange, field string, lowest int64) {
	sku, ok := pathSKU(w, r)
	if !ok {
		return
	}
	hash, fields, rejected := readObject(w, r)
	if rejected == nil {
		value, _ := fields.take(field, required)
		if json.Unmarshal(value, &change.Quantity) != nil || change.Quantity < lowest || change.Quantity > maxAmount {
			fields.reject(field, fmt.Sprintf("must be an integer from %d to %d", lowest, int64(maxAmount)))
		}
		fields.rejectRest()
		rejected = fields.rejected()
	}
	if rejected != nil {
		httpserver.WriteProblem(w, *rejected)
		return
	}
	change.SKU, change.Guard.Hash, change.Owner = sku, hash, api.payments.AccountOf(change.Guard.Scope)
	result, err := api.payments.ChangeStock(r.Context(), change)
	httpserver.InfoOf(r.Context()).Outcome = string(result.Outcome)
	switch {
	case err != nil:
		api.failDatabase(w, r, err)
	case result.Outcome == payments.SKUUnknown:
		httpserver.WriteProblem(w, unknownSKU(result.Outcome, sku))
	case result.Outcome == payments.StockOutOfRange:
		api.writeStockOutOfRange(w, r, change, result)
	default:
		api.writeResult(w, r, result)
	}
}

// writeStockOutOfRange writes the problem for a refused stock change. The response includes the number of reserved
// units, because on_hand cannot be set below that number.
func (api *API) writeStockOutOfRange(w http.ResponseWriter, r *http.Request, change payments.StockChange, result payments.Result) {
	stock, err := api.payments.GetStock(r.Context(), change.Owner, change.SKU)
	if err != nil { // send the refusal without the detail
		api.writeResult(w, r, result)
		return
	}
	httpserver.WriteProblem(w, problem{SKU: stock.SKU, Reserved: &stock.Reserved, Problem: problemByOutcome[result.Outcome].Detail(fmt.Sprintf(
		"Nothing was changed. Of %d units on hand, %d are reserved, so on_hand must be %[2]d to %d. To sell no more, set it to %[2]d.",
		stock.OnHand, stock.Reserved, int64(maxAmount)))})
}

// writeOutOfStock names the item that a charge could not reserve.
func (api *API) writeOutOfStock(w http.ResponseWriter, r *http.Request, charge payments.ChargeRequest, result payments.Result) {
	item, err := api.payments.FindShortItem(r.Context(), charge.Guard.Scope, charge.OrderID)
	if err != nil || item == nil { // send the refusal without the detail
		api.writeResult(w, r, result)
		return
	}
	p := unknownSKU(result.Outcome, item.SKU)
	if item.Available != nil {
		p.Detail = fmt.Sprintf("SKU %q: %d ordered, %d available. Nothing was reserved or charged.", item.SKU, item.Quantity, *item.Available)
	}
	httpserver.RetryAfter(w, result.RetryAfter)
	httpserver.WriteProblem(w, p)
}

package api

import (
	"errors"
	"net/http"
	"strings"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// maxRefundsText has room for the most refund IDs of 64 characters, each with a space.
const maxRefundsText = payments.MaxImportedRefunds * (64 + 1)

var importRejected = httpserver.NewKind(
	"import_rejected", http.StatusConflict, "The charge cannot be imported", httpserver.RetryChanged)

// importCharge is POST /v1/orders/{id}/import. Like a cancel, it needs no idempotency key.
func (api *API) importCharge(w http.ResponseWriter, r *http.Request) {
	merchant, id, ok := api.authenticateWithID(w, r)
	if !ok {
		return
	}
	httpserver.InfoOf(r.Context()).OrderID = id
	request, rejected := readImport(w, r)
	if rejected != nil {
		httpserver.WriteProblem(w, *rejected)
		return
	}
	request.Merchant, request.OrderID = merchant, id
	// An old payment names no merchant, so one merchant could claim another's, and then refund it.
	shares, err := api.payments.SharesAccount(r.Context(), merchant)
	if err == nil && !shares {
		err = api.payments.ImportCharge(r.Context(), request)
	}
	if invalid, ok := errors.AsType[*psp.FieldError](err); ok {
		httpserver.WriteProblem(w, *invalidField(invalid.Field, invalid.Problem))
	} else if cause, ok := errors.AsType[payments.ImportError](err); ok {
		httpserver.WriteProblem(w, importRejected.Detail("Nothing was stored, because "+cause.Error()+"."))
	} else if silent, ok := errors.AsType[payments.NoReportError](err); ok {
		api.writeResult(w, r, payments.Result{Outcome: payments.Released, Code: silent.Code, RetryAfter: silent.RetryAfter})
	} else if err != nil {
		api.failDatabase(w, r, err)
	} else if shares {
		httpserver.WriteProblem(w, notPermitted.Detail("Merchants share this provider account: use payonce orders import."))
	} else {
		api.writeOrder(w, r, http.StatusOK, merchant, id)
	}
}

func readImport(w http.ResponseWriter, r *http.Request) (request payments.ImportRequest, _ *httpserver.Problem) {
	_, f, rejected := readObject(w, r)
	if rejected != nil {
		return request, rejected
	}
	request.Provider, request.Number = f.text("provider", required), f.id("number", required)
	request.Money, request.Status = f.money(), f.text("status", optional)
	request.Refunds = strings.Fields(f.longText("refunds", optional, maxRefundsText))
	f.rejectRest()
	return request, f.rejected()
}

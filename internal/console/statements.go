package console

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

const (
	statementsPath = Root + "/statements"
	// maxUpload limits an uploaded statement, in bytes. It is held in memory.
	maxUpload = 32 << 20
)

type statementsBody struct {
	reconciliation.Report
	Language i18n.Language
	Merchant string
	Imports  []reconciliation.ImportInfo
	// MoreImports means that Imports is cut short.
	MoreImports bool
	// Uploads are the accounts that accept a file.
	Uploads []*reconciliation.Books
}

// Month is the month that contains the period.
func (b statementsBody) Month() string { return statements.MonthOf(b.Period.First).String() }

// Mood is the CSS class of the reconciliation result.
func (b statementsBody) Mood() string {
	switch {
	case b.Reconciled():
		return "good"
	case slices.ContainsFunc(b.Accounts, (*reconciliation.AccountReport).Differs):
		return "bad"
	}
	return "waiting"
}

func (c *Console) statements(v *visit) error {
	query, ctx := v.r.URL.Query(), v.r.Context()
	recent := statements.MonthOf(clock.Now().In(v.zone).AddDate(0, 0, -1))
	period, err := statements.ParsePeriod(cmp.Or(query.Get("day"), query.Get("month"), recent.String()))
	books := reconciliation.Books{DB: c.Pool, Account: query.Get("merchant")}
	if err != nil || !utf8.ValidString(books.Account) || strings.ContainsRune(books.Account, 0) {
		return refusal{http.StatusNotFound, "error.not_found"}
	}
	if query.Get("format") == "csv" {
		return downloadStatements(v, &books, period, query.Has("log"))
	}
	report, err := books.Report(ctx, period, maxListed)
	if err != nil {
		return err
	}
	imports, err := books.ListImports(ctx, period)
	if err != nil {
		return err
	}
	return v.render(http.StatusOK, "statements", v.text("statements"), statementsBody{
		Report: report, Language: v.language, Merchant: books.Account,
		Imports: imports[:min(len(imports), maxListed)], MoreImports: len(imports) > maxListed, Uploads: c.uploadAccounts(),
	})
}

func downloadStatements(v *visit, books *reconciliation.Books, period statements.Period, movements bool) error {
	_ = http.NewResponseController(v.w).SetWriteDeadline(time.Now().Add(transferTimeout))
	name, write := "movements", func(out io.Writer) error { return books.WriteLogCSV(v.r.Context(), out, period) }
	if !movements {
		report, err := books.Report(v.r.Context(), period, reconciliation.AllDifferences)
		if err != nil {
			return err
		}
		name, write = "statements", report.WriteCSV
	}
	v.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	v.w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s-%s.csv"`, name, period))
	if err := write(v.w); err != nil {
		v.Log.ErrorContext(v.r.Context(), "could not finish a statement export", "error", err)
		panic(http.ErrAbortHandler) // so that the browser does not keep a partial file
	}
	return nil
}

func (c *Console) uploadAccounts() []*reconciliation.Books {
	if c.Books == nil {
		return []*reconciliation.Books{{}}
	}
	return c.Books()
}

// parseForm reads the request body. Only a person who may upload can send a large one.
func (v *visit) parseForm() error {
	if v.r.URL.Path != statementsPath || !v.canWrite {
		v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxForm)
		if err := v.r.ParseForm(); err != nil {
			return refusal{http.StatusBadRequest, "error.bad_form"}
		}
		return nil
	}
	control, deadline := http.NewResponseController(v.w), time.Now().Add(transferTimeout)
	_, _ = control.SetReadDeadline(deadline), control.SetWriteDeadline(deadline)
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxUpload+maxForm)
	var tooLarge *http.MaxBytesError
	switch err := v.r.ParseMultipartForm(maxUpload + maxForm); {
	case errors.As(err, &tooLarge):
		return refusal{http.StatusRequestEntityTooLarge, "error.upload_size"}
	case err != nil:
		return refusal{http.StatusBadRequest, "error.bad_form"}
	}
	return nil
}

func (c *Console) uploadStatement(v *visit) error {
	content, header, err := v.r.FormFile("file")
	if err != nil {
		return refusal{http.StatusBadRequest, "error.bad_form"}
	}
	defer func() { _ = content.Close() }()
	file := reconciliation.File{Content: content, Size: header.Size, Name: header.Filename, Actor: v.person, WithoutTotals: v.form.Has("without_totals")}
	accounts := c.uploadAccounts()
	at := slices.IndexFunc(accounts, func(b *reconciliation.Books) bool { return b.Account == v.form.Get("merchant") })
	if file.Replaces, err = strconv.ParseInt(cmp.Or(v.form.Get("replaces"), "0"), 10, 64); err != nil || at < 0 {
		return refusal{http.StatusBadRequest, "error.bad_form"}
	}
	if period := strings.TrimSpace(v.form.Get("period")); period != "" {
		if file.Period, err = statements.ParsePeriod(period); err != nil {
			return v.fail(http.StatusUnprocessableEntity, "error.statement", err)
		}
	}
	books := *accounts[at]
	books.DB = c.Pool // a waiting upload must not hold a connection of the API
	imported, err := books.ImportFile(v.r.Context(), file)
	notice, back := "statement_imported", url.Values{"merchant": {books.Account}}
	if imported.Duplicate {
		notice = "statement_duplicate"
	} else if imported.Changed > 0 {
		notice = "statement_changed"
	}
	if !imported.LastDay.IsZero() {
		back.Set("month", statements.MonthOf(imported.LastDay).String())
	}
	return v.finishStatementChange(err, notice, back)
}

func (c *Console) undoStatement(v *visit) error {
	id, err := strconv.ParseInt(v.form.Get("import"), 10, 64)
	if err != nil {
		return refusal{http.StatusBadRequest, "error.bad_form"}
	}
	books := reconciliation.Books{DB: c.Pool}
	return v.finishStatementChange(books.Undo(v.r.Context(), id, v.person), "statement_undone",
		url.Values{"month": {v.form.Get("month")}, "merchant": {v.form.Get("merchant")}})
}

func (v *visit) finishStatementChange(err error, notice string, back url.Values) error {
	if errors.As(err, &reconciliation.RefusedError{}) {
		return v.fail(http.StatusUnprocessableEntity, "error.statement", err)
	}
	if err != nil {
		return err
	}
	return v.redirectWithNotice(notice, statementsPath+"?"+back.Encode())
}

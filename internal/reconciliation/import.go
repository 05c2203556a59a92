package reconciliation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/statements"
)

// File is a statement to import.
type File struct {
	Content io.ReaderAt
	Size    int64
	// Name and Actor are recorded with the import.
	Name, Actor string
	// Period, if set, is the period that the caller declares the file to cover completely.
	Period statements.Period
	// Replaces is the import that this file corrects, or 0.
	Replaces int64
	// SameAccount applies to a funds report (a list of balance changes) that names no account. A merchant can have
	// several accounts at a provider. By setting SameAccount, the user confirms that the report is for the account
	// that receives buyers' payments. See ErrStrayFunds.
	SameAccount bool
	// WithoutTotals, Limits and Progress are as in statements.Reader.
	Limits        statements.Limits
	WithoutTotals bool
	Progress      func(done float64)
	// MaxLookUps, if set, replaces defaultMaxLookUps. It limits how many lines are looked up at the provider when a
	// file lacks the IDs that matching needs.
	MaxLookUps int

	// downloaded means that the file was just downloaded from the provider for Period.
	downloaded bool
}

// Imported is the result of an import.
type Imported struct {
	statements.Statement
	ID int64
	// Duplicate means that this file was imported before, so nothing was stored. ID is then the ID of the earlier
	// import.
	Duplicate bool
	// Replaced is set only with Duplicate. It means that the earlier import has since been replaced and no longer
	// counts.
	Replaced bool
	// Changed counts the lines whose amounts override those of an earlier import.
	Changed int64
	// LastDay is the last day that the file's lines or its period cover.
	LastDay time.Time
	// Shift is nonzero if the file was exported in a time zone other than the provider's, and so lacks some hours of
	// the declared period. For example, +8h means that the last 8 hours are missing, and -8h means that the first 8
	// hours are missing. PartialDay is the day that lacks those hours, and so stays incomplete.
	Shift      time.Duration
	PartialDay time.Time
}

// RejectedError means that a file or a request cannot be used. Its text is for the user.
type RejectedError struct{ error }

func (e RejectedError) Unwrap() error { return e.error }

func rejectf(text i18n.Text, args ...any) error { return RejectedError{i18n.Errorf(text, args...)} }

// ErrStrayFunds means that a funds report seems to be for a different account than the reports imported before it.
var ErrStrayFunds = i18n.Errorf(i18n.Text{
	"this funds report has no payments and does not continue the known balance, so it may be of the operating or fee account: " +
		"import only those of the basic account, in order",
	"该资金账单没有收款记录，余额也与已有账单不衔接，可能属于运营账户或手续费账户：请只按顺序导入基本账户的账单",
})

// systemActor is recorded for imports that no person made.
const systemActor = "payonce"

type importRecord struct {
	ImportID       int64       `sql:"p_import_id,bigint"`
	Provider       string      `sql:"p_provider,text"`
	Account        string      `sql:"p_account,text"`
	AccountNumber  string      `sql:"p_account_number,text,null"`
	Report         string      `sql:"p_report,text"`
	Funds          bool        `sql:"p_funds,boolean"`
	Batch          bool        `sql:"p_batch,boolean"`
	Zone           string      `sql:"p_zone,text"`
	Prefix         string      `sql:"p_prefix,text"`
	Source         string      `sql:"p_source,text"`
	FileName       string      `sql:"p_file_name,text"`
	SHA256         string      `sql:"p_sha256,text,null"`
	FirstDay       time.Time   `sql:"p_first_day,date"`
	LastDay        time.Time   `sql:"p_last_day,date"`
	CompleteDays   []time.Time `sql:"p_complete_days,date[]"`
	Lines          int64       `sql:"p_lines,bigint"`
	ImportedBy     string      `sql:"p_imported_by,text"`
	Replaces       int64       `sql:"p_replaces,bigint,null"`
	AccountChecked bool        `sql:"p_account_checked,boolean"`
	OmitsVoids     bool        `sql:"p_omits_voids,boolean"`
}

var finishImport = postgres.Named[importRecord]("SELECT payments.statement_finish(...)")

// Import is ImportFile for a file that covers one day. The day argument may be the zero time.
func (b *Books) Import(ctx context.Context, content io.ReaderAt, size int64, day time.Time) (Imported, error) {
	return b.ImportFile(ctx, File{Content: content, Size: size, Period: statements.OneDay(day)})
}

// ImportFile stores and reconciles a file, whole or not at all.
func (b *Books) ImportFile(ctx context.Context, file File) (Imported, error) {
	reader := providers.StatementReader()
	reader.WithoutTotals, reader.Limits, reader.Progress = file.WithoutTotals, file.Limits, file.Progress
	opened, err := reader.Open(file.Content, file.Size)
	if err != nil {
		return Imported{}, RejectedError{err}
	}
	result, err := b.importOpened(ctx, file, opened, nil)
	adapter := b.findDownloader(opened.Format)
	if !errors.Is(err, errUnmatchable) || adapter == nil {
		return result, err
	}
	// The file lacks IDs that matching needs, so fetch them from the provider and import again. The first try has
	// rolled back, so no transaction stays open during these calls.
	lookedUp, err := lookUpLines(ctx, adapter, opened, cmp.Or(file.MaxLookUps, defaultMaxLookUps))
	if err != nil {
		return Imported{}, RejectedError{err}
	}
	return b.importOpened(ctx, file, opened, lookedUp)
}

func (b *Books) importOpened(ctx context.Context, file File, opened *statements.File, lookedUp identities) (result Imported, err error) {
	record, err := b.newRecord(file, opened.Format)
	if err != nil {
		return result, err
	}
	ownAccount, err := b.findOwnAccount(ctx, opened)
	if err != nil {
		return result, RejectedError{err}
	}
	if result.Shift, err = b.measureShift(ctx, file, opened, lookedUp); err != nil {
		return result, err
	}
	result.PartialDay = record.dropShiftedDay(file.Period, result.Shift)
	err = b.write(ctx, func(ctx context.Context, tx pgx.Tx) error {
		outcome, err := record.begin(ctx, tx)
		if err != nil {
			return err
		}
		result.Duplicate, result.Replaced = outcome != "new", outcome == "replaced"
		if result.ID = record.ImportID; result.Duplicate {
			result.Statement, err = opened.Read(func(e statements.Entry) error {
				result.LastDay = statements.DayOf(e.At)
				return ctx.Err()
			})
			if err != nil {
				return RejectedError{err}
			}
			return review(ctx, tx, &b.Account)
		}
		var days []time.Time
		if result.Statement, days, err = b.storeLines(ctx, tx, record.ImportID, opened, ownAccount, lookedUp); err != nil {
			return err
		}
		result.Account = cmp.Or(ownAccount, result.Account)
		if err := cmp.Or(record.setDays(file, result.Statement, days), record.setAccount(b.Providers, result.Account)); err != nil {
			return err
		}
		record.AccountChecked = record.AccountChecked || file.SameAccount && result.Account == ""
		record.Lines, result.LastDay = int64(result.Entries), record.LastDay
		if err := record.finish(ctx, tx); err != nil {
			return err
		}
		return tx.QueryRow(ctx, "SELECT payments.statement_count_changes(p_import_id => $1::bigint)", result.ID).Scan(&result.Changed)
	})
	return result, err
}

func (b *Books) newRecord(file File, format *statements.Format) (*importRecord, error) {
	if format.Coverage == statements.Subset && !file.Period.IsZero() {
		return nil, rejectf(i18n.Text{
			"this report (%s) never lists a whole day: import it without a period",
			"该报表（%s）不包含全天的记录：导入时请不要指定期间",
		}, format.Label())
	}
	record := &importRecord{
		Provider: format.Provider, Account: b.Account, Report: format.Name, Funds: format.Funds, Zone: format.Zone.String(),
		Prefix: b.Prefix, Source: "declaration", FileName: strings.ToValidUTF8(file.Name, "?"), ImportedBy: cmp.Or(file.Actor, systemActor),
		FirstDay: file.Period.First, LastDay: file.Period.Last, CompleteDays: endedDays(format.Provider, file.Period.Days()),
		Replaces: file.Replaces, AccountChecked: file.downloaded,
		OmitsVoids: slices.ContainsFunc(providers.Describe(format.Provider).StatementFormats, func(f *statements.Format) bool { return f.OmitsVoids }),
	}
	if file.Content != nil {
		hash := sha256.New()
		if _, err := io.Copy(hash, io.NewSectionReader(file.Content, 0, file.Size)); err != nil {
			return nil, fmt.Errorf("read the file: %w", err)
		}
		record.Source, record.SHA256 = "file", hex.EncodeToString(hash.Sum(nil))
	}
	if file.downloaded {
		record.Source = "download"
	}
	return record, nil
}

// endedDays returns those of the given days that are before today in the provider's time zone. The result is never
// nil.
func endedDays(provider string, days []time.Time) []time.Time {
	current := today(provider)
	return slices.DeleteFunc(append([]time.Time{}, days...), func(day time.Time) bool { return !day.Before(current) })
}

// findOwnAccount returns our merchant account, for a file that has the lines of several accounts. Ours is the account
// in the provider's configuration, if the file has lines for it. Otherwise ours is Statement.Account, normally the
// account named in the file's totals. For a file with a single account, the result is "".
func (b *Books) findOwnAccount(ctx context.Context, file *statements.File) (string, error) {
	if !file.Format.SharedFiles {
		return "", nil
	}
	statement, err := file.Read(func(statements.Entry) error { return ctx.Err() })
	if err != nil || len(statement.Accounts) < 2 {
		return "", err
	}
	for _, provider := range b.Providers {
		owner, ok := provider.(psp.StatementOwner)
		if ok && provider.Name() == file.Format.Provider && slices.Contains(statement.Accounts, owner.StatementAccount()) {
			return owner.StatementAccount(), nil
		}
	}
	return statement.Account, nil
}

func (b *Books) storeLines(
	ctx context.Context, tx pgx.Tx, importID int64, file *statements.File, ownAccount string, lookedUp identities,
) (statements.Statement, []time.Time, error) {
	lines := lineWriter{books: b, tx: tx, importID: importID, ownAccount: ownAccount, days: map[time.Time]bool{}, seen: map[[12]byte]uint32{}}
	statement, err := file.Read(func(e statements.Entry) error {
		e, err := lookedUp.complete(e)
		if err != nil {
			return err
		}
		return lines.add(ctx, e)
	})
	if err == nil {
		err = lines.flush(ctx)
	}
	if err = cmp.Or(err, lines.wait()); err != nil && !errors.Is(err, errStore) {
		err = RejectedError{err}
	}
	return statement, slices.Collect(maps.Keys(lines.days)), err
}

// setDays decides which days the file covers completely. Unless the caller declares a period, a day counts as
// complete only if the file's own totals were verified.
func (r *importRecord) setDays(file File, statement statements.Statement, lineDays []time.Time) error {
	ownDays := lineDays
	if !statement.Period.IsZero() {
		ownDays = statement.Period.Days()
	}
	switch {
	case file.downloaded:
	case !file.Period.IsZero():
		if len(ownDays) > 0 && !slices.ContainsFunc(ownDays, file.Period.Contains) {
			return rejectf(i18n.Text{"the file is of %s, not of %s", "文件属于 %s，而不是 %s"}, span(ownDays), file.Period)
		}
		if !statement.Period.IsZero() {
			r.CompleteDays = slices.DeleteFunc(r.CompleteDays, func(day time.Time) bool { return !statement.Period.Contains(day) })
		}
	case len(ownDays) == 0:
		ownDays = []time.Time{today(r.Provider)} // an empty file names no day
	case statement.Verified && statement.Format.Coverage != statements.Subset:
		r.CompleteDays, r.Batch = endedDays(r.Provider, ownDays), statement.Format.Coverage == statements.Batches
	}
	all := span(slices.Concat(lineDays, ownDays, file.Period.Days()))
	r.FirstDay, r.LastDay = all.First, all.Last
	return nil
}

func span(days []time.Time) statements.Period {
	return statements.Period{First: slices.MinFunc(days, time.Time.Compare), Last: slices.MaxFunc(days, time.Time.Compare)}
}

// setAccount records the merchant account number that the file names. It refuses the file if that is not the
// configured account.
func (r *importRecord) setAccount(configured []psp.Provider, number string) error {
	r.AccountNumber = number
	for _, provider := range configured {
		owner, ok := provider.(psp.StatementOwner)
		if !ok || provider.Name() != r.Provider || owner.StatementAccount() == "" || number == "" || r.AccountChecked {
			continue
		}
		if owner.StatementAccount() != number {
			return rejectf(i18n.Text{"the file belongs to merchant account %.40q, not to %q", "文件属于商户号 %.40q，而不是 %q"}, number, owner.StatementAccount())
		}
		r.AccountChecked = true
	}
	return nil
}

func (r *importRecord) begin(ctx context.Context, tx pgx.Tx) (outcome string, err error) {
	hash := r.SHA256
	if r.Replaces != 0 {
		hash = "" // skip the duplicate check: a replacement may be a file imported before
	}
	err = tx.QueryRow(ctx, `
SELECT b.outcome, b.import_id
  FROM payments.statement_begin(p_account => $1::text, p_sha256 => $2::text, p_complete_days => $3::date[], p_download => $4::boolean) AS b`,
		r.Account, hash, r.CompleteDays, r.Source == "download").Scan(&outcome, &r.ImportID)
	if err != nil {
		return "", fmt.Errorf("begin the import: %w", err)
	}
	return outcome, nil
}

func (r *importRecord) finish(ctx context.Context, tx pgx.Tx) error {
	var outcome string
	if err := tx.QueryRow(ctx, finishImport.SQL, finishImport.Args(*r)...).Scan(&outcome); err != nil {
		return fmt.Errorf("reconcile the statement: %w", err)
	}
	switch outcome {
	case "not_replaceable":
		return rejectf(i18n.Text{
			"import %d is not an active import of the same account, kind of report and period",
			"导入 %d 不是同一账户、同类账单、同一期间的有效导入",
		}, r.Replaces)
	case "not_empty":
		return rejectf(i18n.Text{
			"every day of this period has transactions: import their file with its period instead",
			"该期间每天都有交易：请改为导入这些日期的账单，并指定期间",
		})
	case "other_account":
		if r.AccountNumber == "" {
			return RejectedError{ErrStrayFunds}
		}
		return rejectf(i18n.Text{
			"the file belongs to merchant account %.40q, unlike earlier imports: if the account has changed, configure the provider first",
			"文件属于商户号 %.40q，与此前的导入不同：若账户已变更，请先配置该渠道",
		},
			r.AccountNumber)
	}
	return nil
}

// DeclareEmpty records a person's declaration that a provider had no transactions in a period. It skips the days
// that already have statement lines.
func (b *Books) DeclareEmpty(ctx context.Context, provider string, period statements.Period, actor string) error {
	if !slices.Contains(providers.Names(), provider) {
		return rejectf(i18n.Text{"unknown provider %q: use one of %s", "未知渠道 %q：请使用 %s 之一"}, provider, strings.Join(providers.Names(), ", "))
	}
	if !period.Last.Before(today(provider)) {
		return rejectf(i18n.Text{"%s has not ended yet", "%s 尚未结束"}, period)
	}
	file := File{Period: period, Actor: actor}
	return b.write(ctx, func(ctx context.Context, tx pgx.Tx) error {
		err := b.importEmpty(ctx, tx, provider, false, file)
		if err == nil && hasFundsReport(provider) {
			err = b.importEmpty(ctx, tx, provider, true, file)
		}
		return err
	})
}

func hasFundsReport(provider string) bool {
	return slices.ContainsFunc(providers.Describe(provider).StatementFormats, func(f *statements.Format) bool { return f.Funds })
}

func (b *Books) importEmpty(ctx context.Context, tx pgx.Tx, provider string, funds bool, file File) error {
	name := "no transactions"
	if funds {
		name = "no balance changes"
	}
	record, err := b.newRecord(file, &statements.Format{Provider: provider, Name: name, Funds: funds, Zone: providers.Describe(provider).Zone})
	if err != nil {
		return err
	}
	if _, err := record.begin(ctx, tx); err != nil {
		return err
	}
	return record.finish(ctx, tx)
}

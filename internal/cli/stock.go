package cli

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/payments"
)

const stockHelp = `A merchant in the merchants file has its own stock: give --merchant and
--merchants. All other merchants share one stock.

Exit code: 0 done, 1 failed, 2 unknown SKU or refused change.`

// stockCall is one run of a stock command.
type stockCall struct {
	cmd     *cobra.Command
	service *payments.Service
	owner   string
}

func newStock() *cobra.Command {
	var limit int
	var delta int64
	var key string
	listing := newStockCommand("list", "List stock by SKU", 0, func(c stockCall, _ []string) error {
		if err := checkStockLimit(limit); err != nil {
			return err
		}
		found, err := c.service.ListStock(c.cmd.Context(), c.owner, "", limit)
		if err != nil {
			return err
		}
		return c.print(limit, found...)
	})
	listing.Flags().IntVar(&limit, "limit", 1000, "maximum number of SKUs, 1 to 100000")
	show := newStockCommand("show SKU", "Show the stock of a SKU and the orders that reserve it", 1, func(c stockCall, args []string) error {
		if err := checkStockLimit(limit); err != nil {
			return err
		}
		stock, err := c.service.GetStock(c.cmd.Context(), c.owner, args[0])
		if errors.Is(err, payments.ErrNotFound) {
			return exitError{exitRefused, err}
		}
		if err != nil {
			return err
		}
		return c.show(stock, limit)
	})
	show.Flags().IntVar(&limit, "limit", 1000, "maximum number of orders, 1 to 100000")
	set := newStockCommand("set SKU ON_HAND", "Set the units on hand, reserved ones included", 2, func(c stockCall, args []string) error {
		onHand, err := strconv.ParseInt(args[1], 10, 64)
		if err != nil {
			return fmt.Errorf("ON_HAND must be an integer, not %.40q", args[1])
		}
		return c.change(payments.StockChange{SKU: args[0], Quantity: onHand})
	})
	adjust := newStockCommand("adjust SKU --by N", "Add or remove units", 1, func(c stockCall, args []string) error {
		hash := sha256.Sum256(fmt.Appendf(nil, "%d %s", delta, args[0]))
		return c.change(payments.StockChange{
			Guard: guard.Request{Scope: cmp.Or(c.owner, "shared stock"), Key: key, Path: "payonce stock adjust", Hash: hash[:]},
			SKU:   args[0], Quantity: delta, Relative: true,
		})
	})
	adjust.Flags().Int64Var(&delta, "by", 0, "units to add; negative to remove")
	adjust.Flags().StringVar(&key, "idempotency-key", "", "repeating the command with this key within 24 hours changes nothing")
	_ = adjust.MarkFlagRequired("by")
	cmd := &cobra.Command{Use: "stock", Short: "Read, set and adjust stock", Long: stockHelp}
	cmd.AddCommand(listing, show, set, adjust)
	return cmd
}

func checkStockLimit(limit int) error {
	if limit < 1 || limit > 100000 {
		return errors.New("--limit must be 1 to 100000")
	}
	return nil
}

func newStockCommand(use, short string, arguments int, run func(stockCall, []string) error) *cobra.Command {
	var s settings
	var merchant string
	cmd := &cobra.Command{
		Use: use, Short: short, Long: short + ".\n\n" + stockHelp, Args: cobra.ExactArgs(arguments),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := s.requireListed(merchant); err != nil {
				return fmt.Errorf("%w; for the stock that unlisted merchants share, leave --merchant out", err)
			}
			return s.withPool(cmd.Context(), func(pool *pgxpool.Pool) error {
				service, err := payments.NewForCommand(cmd.Context(), pool, nil, newWarningLog())
				if err != nil {
					return err
				}
				return run(stockCall{cmd: cmd, service: service, owner: merchant}, args)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	s.merchantsFlag(cmd.Flags())
	cmd.Flags().StringVar(&merchant, "merchant", "", "the listed merchant that owns the stock; empty: the shared stock")
	addFormatFlags(cmd, formatJSON)
	return cmd
}

// requireListed refuses a merchant that is not in the merchants file. Otherwise a typo in --merchant would create stock
// that no order can use.
func (s *settings) requireListed(merchant string) error {
	if merchant == "" {
		return nil
	}
	if s.merchantsFile == "" {
		return errors.New("--merchant needs the merchants file: give --merchants or set PAYONCE_MERCHANTS")
	}
	names, err := merchants.ListNames(s.merchantsFile)
	if err == nil && !slices.Contains(names, merchant) {
		return fmt.Errorf("%s does not list merchant %q", s.merchantsFile, merchant)
	}
	return err
}

func (c stockCall) change(change payments.StockChange) error {
	change.Owner = c.owner
	result, err := c.service.ChangeStock(c.cmd.Context(), change)
	if err != nil {
		return err
	}
	switch result.Outcome {
	case guard.Completed, guard.Replay:
		var stock payments.Stock
		if err := json.Unmarshal(result.Response.Body, &stock); err != nil {
			return fmt.Errorf("read the new stock: %w", err)
		}
		return c.print(0, stock)
	case payments.SKUUnknown:
		return exitError{exitRefused, fmt.Errorf("unknown SKU %q: create it with payonce stock set", change.SKU)}
	case payments.StockOutOfRange:
		stock, err := c.service.GetStock(c.cmd.Context(), c.owner, change.SKU)
		if err != nil {
			return err
		}
		return exitError{exitRefused, fmt.Errorf("nothing was changed: the result would be too large, or below the %d reserved units. "+
			"To sell no more, set the stock to %[1]d; payonce stock show names the orders that hold them", stock.Reserved)}
	default:
		return exitError{exitRefused, errors.New("nothing was changed: another request has used this idempotency key")}
	}
}

// show prints a SKU's stock and the orders that reserve it. CSV output omits the orders, because
// it can hold only one table.
func (c stockCall) show(stock payments.Stock, limit int) error {
	if getFormat(c.cmd) == formatCSV {
		return c.print(0, stock)
	}
	orders, err := c.service.ListReservations(c.cmd.Context(), c.owner, stock.SKU, limit)
	if err != nil {
		return err
	}
	if getFormat(c.cmd) == formatJSON {
		return printJSON(c.cmd.OutOrStdout(), "", struct {
			payments.Stock
			Orders []payments.Reservation `json:"orders"`
		}{stock, orders})
	}
	if err := c.print(0, stock); err != nil || len(orders) == 0 {
		return err
	}
	if _, err := fmt.Fprintln(c.cmd.OutOrStdout()); err != nil {
		return err
	}
	return list[payments.Reservation]{"orders", "oldest", "ORDER\tRESERVED\tMERCHANT\tCREATED", func(r payments.Reservation) []string {
		return []string{r.OrderID, strconv.FormatInt(r.Quantity, 10), r.Merchant, r.CreatedAt.UTC().Format(time.RFC3339)}
	}}.print(c.cmd, orders, limit)
}

func (c stockCall) print(limit int, stock ...payments.Stock) error {
	return list[payments.Stock]{"stock", "first", "SKU\tON HAND\tRESERVED\tAVAILABLE\tMERCHANT", func(s payments.Stock) []string {
		return []string{
			s.SKU, strconv.FormatInt(s.OnHand, 10), strconv.FormatInt(s.Reserved, 10), strconv.FormatInt(s.Available, 10), cmp.Or(c.owner, "(shared)"),
		}
	}}.print(c.cmd, stock, limit)
}

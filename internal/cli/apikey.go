package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/cli/terminal"
)

func newAPIKey() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "apikey",
		Short: "Create, list and revoke merchants' API keys",
		Long:  "Creates, lists and revokes merchants' API keys. Connect as the owner of the schemas.",
	}
	cmd.AddCommand(newAPIKeyCreate(), newAPIKeyList(), newAPIKeyRevoke())
	return cmd
}

func newAPIKeyCreate() *cobra.Command {
	var s settings
	var merchant, label, may string
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create an API key and print it once",
		Long: `Creates a random API key and prints it once; the database stores only its SHA-256.
A merchant can have several keys, so you can rotate them without downtime.

--may read allows reading. --may charge also allows creating, charging and
cancelling orders. --may refund allows everything, including refunds, refusals,
imports, erasure and stock changes.

A second merchant needs --merchants, and the file must list it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.rejectUnlisted(merchant); err != nil {
				return err
			}
			return s.withDatabase(cmd.Context(), func(conn *pgx.Conn) error {
				if err := s.rejectSecondMerchant(cmd.Context(), conn, merchant); err != nil {
					return err
				}
				apiKey, err := apikeys.Create(cmd.Context(), conn, merchant, label, apikeys.Permission(may))
				if err != nil {
					return err
				}
				return printResult(cmd, struct {
					Key      string `json:"api_key"`
					Merchant string `json:"merchant"`
					May      string `json:"may"`
				}{apiKey, merchant, may}, apiKey)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	s.merchantsFlag(cmd.Flags())
	cmd.Flags().StringVar(&merchant, "merchant", "", "merchant that owns the key")
	cmd.Flags().StringVar(&label, "label", "", "what the key is for")
	cmd.Flags().StringVar(&may, "may", string(apikeys.MayRefund), "permission: read, charge (and read) or refund (all)")
	addFormatFlags(cmd)
	_ = cmd.MarkFlagRequired("merchant")
	return cmd
}

// rejectSecondMerchant refuses a new name without a merchants file, if another merchant has a valid key.
func (s *settings) rejectSecondMerchant(ctx context.Context, conn *pgx.Conn, merchant string) error {
	keys, err := apikeys.List(ctx, conn, "")
	isKnown := slices.ContainsFunc(keys, func(k apikeys.Key) bool { return k.Merchant == merchant })
	other := slices.IndexFunc(keys, func(k apikeys.Key) bool { return k.RevokedAt == nil && k.Merchant != devMerchant })
	if s.merchantsFile != "" || isKnown || other < 0 {
		return err
	}
	return fmt.Errorf("merchant %q would share the stock, order IDs and webhooks of %q: use that name, "+
		"or list both in a file and give --merchants (docs/merchants.md)", merchant, keys[other].Merchant)
}

func newAPIKeyList() *cobra.Command {
	var s settings
	var merchant string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List API keys by ID, including revoked ones",
		Long: `Lists API keys. A key's ID is the start of its SHA-256 and does not reveal the key.
It appears as api_key in the access log, and is the argument of revoke.
The time of last use is rounded down to the hour.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.withDatabase(cmd.Context(), func(conn *pgx.Conn) error {
				keys, err := apikeys.List(cmd.Context(), conn, merchant)
				if err != nil {
					return err
				}
				return printAPIKeys(cmd, keys)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&merchant, "merchant", "", "only keys of this merchant")
	addFormatFlags(cmd, formatJSON)
	return cmd
}

func printAPIKeys(cmd *cobra.Command, keys []apikeys.Key) error {
	return list[apikeys.Key]{what: "API keys", head: "ID\tMERCHANT\tLABEL\tMAY\tCREATED\tLAST USED\tREVOKED", row: func(key apikeys.Key) []string {
		return []string{key.ID, key.Merchant, orDash(key.Label), string(key.May), at(key.CreatedAt), atOrDash(key.LastUsedAt), atOrDash(key.RevokedAt)}
	}}.print(cmd, keys, 0)
}

func newAPIKeyRevoke() *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "revoke ID",
		Short: "Revoke an API key permanently",
		Long: `Revokes the API key with this id, as list and the access log show it. Servers that
have just seen the key refuse it within 5 seconds, all others at once. Its
payments and idempotency keys remain with the merchant.

Exit code: 0 revoked, now or before, 1 failed, 2 there is no such key.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.withDatabase(cmd.Context(), func(conn *pgx.Conn) error {
				key, earlier, err := apikeys.Revoke(cmd.Context(), conn, args[0])
				if errors.Is(err, apikeys.ErrUnknown) {
					return exitError{exitRefused, fmt.Errorf("there is no API key with the id %s", terminal.Sanitize(args[0]))}
				}
				if err != nil {
					return err
				}
				what := "revoked"
				if earlier {
					what = "was revoked before, at " + at(*key.RevokedAt)
				}
				return printResult(cmd, key, fmt.Sprintf("API key %s of merchant %s (%s) %s",
					key.ID, terminal.Sanitize(key.Merchant), terminal.Sanitize(orDash(key.Label)), what))
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	addFormatFlags(cmd)
	return cmd
}

package migrations_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

func TestReleasedMigrationsAreFrozen(t *testing.T) {
	t.Parallel()
	frozen := map[string]string{
		"001_guard.sql":                        "032d764431d0617a",
		"002_payments.sql":                     "dce385887143062e",
		"003_functions.sql":                    "38a2dc16b6312b6d",
		"004_api_key_use.sql":                  "d3e7cbc8a4028d89",
		"005_movements.sql":                    "84a785c8326a5a68",
		"006_statements.sql":                   "98b61f92a9ef0090",
		"007_for_people.sql":                   "88c86d7533f01e00",
		"008_merchants.sql":                    "a8a0f860fa41dab6",
		"009_attempts.sql":                     "940c956a0c388c96",
		"010_statement_imports.sql":            "cf113bb3913d3104",
		"011_guard_continuity.sql":             "3e9b8816aafcfd8a",
		"012_recovery.sql":                     "0e4ee32cab720f3f",
		"013_guard_claims.sql":                 "05ffb46b87421df6",
		"014_policy.sql":                       "fc1cd9e9c5e42679",
		"015_month_closing.sql":                "3c9d1ffc77f0db5b",
		"016_named_states.sql":                 "fb266d5176c173a1",
		"017_summaries.sql":                    "7a8192a4d1c8e14f",
		"018_witnesses.sql":                    "618b4cf0c50268e8",
		"019_guard_tenants.sql":                "0ca78e13fb42dea4",
		"020_repayments.sql":                   "2cd32d0f83a6f568",
		"021_provider_ids.sql":                 "f3d1a8e4d19eafa4",
		"022_agreed_fees.sql":                  "4db2146d8722faf6",
		"023_loss_verdicts.sql":                "215501d94c4a9b7c",
		"024_signed_figures_and_late_data.sql": "738953d42a16dd03",
		"025_saved_cards.sql":                  "0b16d9230505cd9d",
		"026_reversals.sql":                    "c0e61519887327d6",
		"027_rejections.sql":                   "59f646aa8847da00",
		"028_guard_renewals_and_notes.sql":     "92f9e8d239ef7c97",
		"029_disputes.sql":                     "8ec703bf8e0ae825",
		"030_refusals.sql":                     "ad6d97dca8d0ccfe",
		"031_references.sql":                   "7184969e44c06bc1",
		"032_guard_released_keys.sql":          "a5cb760c3d22725c",
		"033_guard_upgrades.sql":               "995b65433f6d73f0",
		"034_held_orders.sql":                  "8a185e687fd00b7e",
		"035_undelivered_events.sql":           "504bf2d139c48172",
		"036_order_lanes.sql":                  "9fd59d9b5829b45a",
		"037_revision.sql":                     "b2cfcdff3990cc7c",
		"038_unused_objects.sql":               "0de5fa927a3a8646",
		"039_order_states.sql":                 "4d2047c124c61367",
		"040_accounts.sql":                     "b424ac1345fc110c",
		"041_provider_reports.sql":             "34b04331c5bb57f5",
		"042_imports.sql":                      "7abf60549d574dcd",
		"043_guard_downstream_keys.sql":        "42aaaa69af0dd880",
	}
	require.Len(t, frozen, upgrade.Releases[len(upgrade.Releases)-1].Schema)
	for name, sum := range frozen {
		content, err := fs.ReadFile(migrations.Files, name)
		require.NoError(t, err)
		require.Equal(t, sum, fmt.Sprintf("%.8x", sha256.Sum256(content)), "%s is released: add a migration instead", name)
	}
}

// An upgraded database has the same objects as a new one, and nothing of the release that it came from.
func TestUpgradedSchemaMatchesNewSchema(t *testing.T) {
	t.Parallel()
	describe := func(t *testing.T, db *pgtest.DB) string {
		return migrateAndDescribe(t, db) + listTexts(t, db.Conn(t), `
			SELECT string_agg(oid::regprocedure::text, E'\n' ORDER BY oid::regprocedure::text) FROM pg_proc
			 WHERE pronamespace IN ('guard'::regnamespace, 'payments'::regnamespace)`)[0]
	}
	want := describe(t, pgtest.Empty(t))
	for _, release := range upgrade.Releases {
		t.Run(release.Name(), func(t *testing.T) {
			db := pgtest.Empty(t)
			require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
			require.Equal(t, want, describe(t, db))
		})
	}
}

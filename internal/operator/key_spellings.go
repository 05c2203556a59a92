package operator

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"uuid"

	"github.com/jackc/pgx/v5"
)

var tightHeader = regexp.MustCompile(`^([A-Za-z0-9_-]+) *:(\S.*)$`)

// listRespellings returns the texts to search for if a text found nothing as it was typed.
func (d *Desk) listRespellings(ctx context.Context, typed string) ([]string, error) {
	cleaned := cleanPasted(typed)
	texts := []string{cleaned, tightHeader.ReplaceAllString(cleaned, "$1: $2")}
	noted, err := d.listNotedSpellings(ctx, cleaned)
	if len(noted) == 1 { // to pick one of several would hide the others, so ExplainNoMatch lists them
		texts = append(texts, noted[0])
	}
	return slices.DeleteFunc(slices.Compact(texts), func(text string) bool { return text == typed || text == "" }), err
}

// listNotedSpellings returns some values of notes that differ from a text only in letter case. It examines at most
// MaxSearched notes of keys, and as many released keys.
func (d *Desk) listNotedSpellings(ctx context.Context, text string) (spellings []string, err error) {
	if strings.ToLower(text) == strings.ToUpper(text) || IsReference(text) || isUUID(text) {
		return nil, nil
	}
	for _, notes := range []string{
		"guard.idempotency_keys WHERE note IS NOT NULL",
		releasedKeys.rows + " ORDER BY " + releasedKeys.claimedAt + " DESC",
	} {
		err := d.useIndexes(ctx, func(tx pgx.Tx) (err error) {
			rows, _ := tx.Query(ctx, `
				SELECT DISTINCT v.value
				  FROM (SELECT pg_catalog.jsonb_path_query(n.note, 'strict $.** ? (@.type() == "string")') #>> '{}'
				          FROM (SELECT note FROM `+notes+` LIMIT $2::int) AS n) AS v (value)
				 WHERE pg_catalog.lower(v.value) = pg_catalog.lower($1::text) AND v.value <> $1::text
				 LIMIT 5`, text, MaxSearched)
			spellings, err = pgx.AppendRows(spellings, rows, pgx.RowTo[string])
			return err
		})
		if err != nil {
			return nil, wrapError("look for other spellings", err)
		}
	}
	slices.Sort(spellings)
	return slices.Compact(spellings), nil
}

func isUUID(text string) bool {
	_, err := uuid.Parse(text)
	return err == nil
}

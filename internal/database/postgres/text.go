package postgres

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Text replaces U+0000 and invalid UTF-8, which PostgreSQL refuses, with U+FFFD. It does not simply drop them, because
// untrusted input such as "order\x001" would then equal the real ID "order1".
func Text(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "\uFFFD"), "\uFFFD")
}

// SanitizingDB applies Text to every string argument.
type SanitizingDB struct {
	DB interface {
		QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	}
}

// QueryRow calls DB.
func (s SanitizingDB) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			if stored := Text(text); stored != text {
				args = slices.Clone(args)
				args[i] = stored
			}
		}
	}
	return s.DB.QueryRow(ctx, sql, args...)
}

package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/payonce/payonce/internal/guard"
)

// ErrCursor reports a cursor that was not issued for this merchant's feed.
var ErrCursor = errors.New("invalid cursor")

// Page is a part of a merchant's event feed, oldest first.
type Page struct {
	Events []Event `json:"events"`
	// Next is the cursor for the following page. It is set even if this page is empty.
	Next    string `json:"next"`
	HasMore bool   `json:"has_more"`
}

// encodeCursor encodes a feed position, and adds a checksum of the position and the merchant. Without the checksum, a
// damaged cursor or another merchant's cursor would silently skip events.
func encodeCursor(merchant string, position int64) string {
	text := strconv.FormatInt(position, 36) + "_"
	return fmt.Sprintf("%s%08x", text, crc32.ChecksumIEEE([]byte(text+merchant)))
}

// ReadFeed returns the events after a cursor. The empty cursor is the start of the feed.
func ReadFeed(ctx context.Context, db guard.DB, merchant, cursor string, limit int) (Page, error) {
	cursor = cmp.Or(cursor, encodeCursor(merchant, 0))
	text, _, _ := strings.Cut(cursor, "_")
	after, err := strconv.ParseInt(text, 36, 64)
	if err != nil || after < 0 || cursor != encodeCursor(merchant, after) {
		return Page{}, ErrCursor
	}
	var rows []eventRow
	err = db.QueryRow(ctx, `SELECT payments.list_events(p_merchant => $1::text, p_after => $2::bigint, p_limit => $3::int)`,
		merchant, after, limit+1).Scan(&rows)
	if err != nil {
		return Page{}, fmt.Errorf("read the event feed: %w", err)
	}
	page := Page{Events: make([]Event, min(limit, len(rows))), HasMore: len(rows) > limit}
	for i := range page.Events {
		if page.Events[i], err = rows[i].event(); err != nil {
			return Page{}, err
		}
		after = rows[i].Position
	}
	page.Next = encodeCursor(merchant, after)
	return page, nil
}

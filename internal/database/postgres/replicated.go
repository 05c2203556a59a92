package postgres

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
)

// PostgreSQL keeps a commit whose wait for the synchronous standby was cancelled,
// and reports success with a warning. A failover would lose such a commit, so no money
// may move on it. Each connection therefore turns that warning into a retryable error.
// Doing so in the protocol stream covers calls, batches and COMMIT alike.

// unreplicated is the code of that error, which is PostgreSQL's code for a warning.
const unreplicated = "01000"

// cancelledWaits names the source routines of such a warning: PostgreSQL's own, and the routine through which
// Citus forwards a worker's warning.
var cancelledWaits = map[string]bool{"SyncRepWaitForLSN": true, "DefaultCitusNoticeReceiver": true}

// messages reads the server's protocol messages, each of which has a type byte, a length and a body. A notice
// and an error differ only in their type byte.
type messages struct {
	from *bufio.Reader
	// left is the number of unread bytes in the current message.
	left int
}

const headerSize = 5

func newFrontend(r io.Reader, w io.Writer) *pgproto3.Frontend {
	return pgproto3.NewFrontend(&messages{from: bufio.NewReader(r)}, w)
}

// Read implements io.Reader.
func (m *messages) Read(p []byte) (int, error) {
	if m.left == 0 {
		header, err := m.from.Peek(headerSize)
		if err != nil {
			return 0, err
		}
		m.left = 1 + int(binary.BigEndian.Uint32(header[1:]))
		if header[0] == 'N' && m.left <= m.from.Size() {
			notice, err := m.from.Peek(m.left)
			if err != nil {
				return 0, err
			}
			if isCancelledWait(notice[headerSize:]) {
				notice[0] = 'E'
			}
		}
	}
	n, err := m.from.Read(p[:min(len(p), m.left)])
	m.left -= n
	return n, err
}

func isCancelledWait(body []byte) bool {
	var notice pgproto3.NoticeResponse
	return notice.Decode(body) == nil && notice.SeverityUnlocalized == "WARNING" && cancelledWaits[notice.Routine]
}

// ErrWarningsHidden says that this connection would not be warned of a commit that did not reach the standby.
var ErrWarningsHidden = errors.New("client_min_messages hides warnings: PostgreSQL could not report that a payment did not reach its standby")

func checkWarningsEnabled(ctx context.Context, conn *pgx.Conn) error {
	var lowest, role string
	err := conn.QueryRow(ctx, "SELECT pg_catalog.current_setting('client_min_messages'), current_user").Scan(&lowest, &role)
	if err != nil {
		return fmt.Errorf("read client_min_messages: %w", err)
	}
	if lowest == "error" {
		return fmt.Errorf("%w. Take the setting out of the URL, the server, or the role: ALTER ROLE %s SET client_min_messages = warning",
			ErrWarningsHidden, pgx.Identifier{role}.Sanitize())
	}
	return nil
}

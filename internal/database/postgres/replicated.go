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

// If a commit's wait for the synchronous standby is cancelled, PostgreSQL keeps the commit and reports success with a
// warning. A failover could lose that commit, so payonce must not rely on it to move money. Each connection therefore
// rewrites the warning into a retryable error before pgx reads it. This works the same for single calls, batches and
// an explicit COMMIT.

// unreplicated is the SQLSTATE of the error for a commit that the standby may lack. It is PostgreSQL's generic code
// for warnings, because the error is a converted warning.
const unreplicated = "01000"

// cancelledWaits lists the C functions in PostgreSQL that can warn that a wait for the standby was cancelled.
// SyncRepWaitForLSN raises that warning. On Citus, DefaultCitusNoticeReceiver forwards it from a worker.
var cancelledWaits = map[string]bool{"SyncRepWaitForLSN": true, "DefaultCitusNoticeReceiver": true}

// messages reads PostgreSQL's protocol messages, and turns the warning about a cancelled wait into an error. Each
// message has a type byte, a length and a body. Changing the type byte is enough, because a notice and an error have
// the same format.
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

// ErrWarningsHidden means that client_min_messages suppresses warnings on this connection. payonce then could not tell
// when a commit has not reached the standby.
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

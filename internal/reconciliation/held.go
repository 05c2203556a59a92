package reconciliation

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
)

// maxHeld limits the compressed size of a downloaded statement, in bytes. It is enough for ten million payments.
const maxHeld = 512 << 20

var errTooLarge = errors.New("the statement is too large to be fetched: download it yourself and run `payonce statement import`")

// held keeps a download in memory, because a container may have no writable disk. It compresses the file unless it
// arrives compressed.
type held struct {
	file bytes.Buffer
	pack *gzip.Writer
	// begun is set by the first write. That write creates the gzip writer, unless the download is already compressed.
	begun bool
}

// Write implements io.Writer.
func (h *held) Write(part []byte) (int, error) {
	if h.file.Len() > maxHeld {
		return 0, errTooLarge
	}
	if !h.begun {
		h.begun = true
		if !bytes.HasPrefix(part, []byte("PK")) && !bytes.HasPrefix(part, []byte("\x1f\x8b")) {
			h.pack = gzip.NewWriter(&h.file)
		}
	}
	if h.pack != nil {
		return h.pack.Write(part)
	}
	return h.file.Write(part)
}

func (h *held) content() (*bytes.Reader, error) {
	if h.pack != nil {
		if err := h.pack.Close(); err != nil {
			return nil, fmt.Errorf("pack the statement: %w", err)
		}
	}
	return bytes.NewReader(h.file.Bytes()), nil
}

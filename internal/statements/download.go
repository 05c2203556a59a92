package statements

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
)

// maxHeld limits the compressed size of a downloaded statement, in bytes. It is enough for ten million payments.
const maxHeld = 512 << 20

var errTooLargeToHold = errors.New(
	"the statement is too large to be fetched: download it yourself and run `payonce statement import`")

// Download keeps a statement in memory, because a container may have no writable disk. It compresses the file unless
// it arrives compressed.
type Download struct {
	file bytes.Buffer
	pack *gzip.Writer
	// begun is set by the first write. That write creates the gzip writer, unless the download is already compressed.
	begun bool
}

// Write implements io.Writer.
func (d *Download) Write(part []byte) (int, error) {
	if d.file.Len() > maxHeld {
		return 0, errTooLargeToHold
	}
	if !d.begun {
		d.begun = true
		if !bytes.HasPrefix(part, []byte("PK")) && !bytes.HasPrefix(part, []byte("\x1f\x8b")) {
			d.pack = gzip.NewWriter(&d.file)
		}
	}
	if d.pack != nil {
		return d.pack.Write(part)
	}
	return d.file.Write(part)
}

// Content ends the download, and returns the file for a Reader.
func (d *Download) Content() (*bytes.Reader, error) {
	if d.pack != nil {
		if err := d.pack.Close(); err != nil {
			return nil, fmt.Errorf("pack the statement: %w", err)
		}
	}
	return bytes.NewReader(d.file.Bytes()), nil
}

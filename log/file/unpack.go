package file

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/watershed-db/watershed/internal/strict"
)

// ErrNotText marks a file that holds no text, such as an archive or a workbook: its error says what it is and what to do.
var ErrNotText = errors.New("not a text file")

// The settings that an ErrNotText may advise.
const (
	AsAvro  strict.Setting = "format: avro"
	AsUTF16 strict.Setting = "csv: {encoding: utf-16le}"
)

// foreign lists the signatures of files that people mistake for data files, with advice for each.
var foreign = []struct{ magic, what string }{
	{"BZh", "bzip2 data: unpack it first (bunzip2), or use gzip or zstd"},
	{"\xfd7zXZ\x00", "xz data: unpack it first (unxz), or use gzip or zstd"},
	{"7z\xbc\xaf\x27\x1c", "a 7z archive: unpack it first"},
	{"PK\x03\x04", "a ZIP archive, as Excel and LibreOffice workbooks are: save the sheet as CSV, or unpack the archive first"},
	{"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", "an old Excel workbook: save the sheet as CSV"},
	{"PAR1", "a Parquet file: export it as CSV or JSON"},
	{"%PDF-", "a PDF document"},
	{"SQLite format 3\x00", "an SQLite database: export the table as CSV"},
}

const magicSize = 16

// peek returns the first bytes of f, and a reader of all of it. Where f fails, that reader does, after what could be read.
func peek(f io.Reader) ([]byte, io.Reader) {
	magic := make([]byte, magicSize)
	n, err := io.ReadFull(f, magic)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		f = failed{err}
	}
	return magic[:n], io.MultiReader(bytes.NewReader(magic[:n]), f)
}

// failed is what remains of a reader that has failed.
type failed struct{ err error }

// Read implements io.Reader.
func (f failed) Read([]byte) (int, error) { return 0, f.err }

// unpack returns what f holds, unpacked if it is gzip or zstd: by its name or by its first bytes, with which neither JSON nor CSV
// begins. The closer, if there is one, is to be closed before f. It fails with ErrNotText for what holds no text.
func unpack(path string, f io.Reader, window int) (io.Reader, io.Closer, error) {
	magic, whole := peek(f)
	if bytes.HasPrefix(magic, []byte("Obj\x01")) {
		return nil, nil, fmt.Errorf("%w: this is an Avro file: give the source %w", ErrNotText, AsAvro)
	}
	for _, x := range foreign {
		if bytes.HasPrefix(magic, []byte(x.magic)) {
			return nil, nil, fmt.Errorf("%w: %s", ErrNotText, x.what)
		}
	}
	return uncompress(path, magic, whole, window)
}

// OpenBytes opens a file of any content, or standard input, and unpacks it as Open does.
func OpenBytes(path string) (io.ReadCloser, error) {
	f, closers := os.Stdin, closers{}
	if path != Stdin {
		var err error
		if f, err = os.Open(path); err != nil {
			return nil, err
		}
		closers = append(closers, f)
	}
	magic, whole := peek(f)
	src, unpacker, err := uncompress(path, magic, whole, maxFrame)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", path, err), closers.Close())
	}
	if unpacker != nil {
		closers = slices.Insert(closers, 0, unpacker)
	}
	return struct {
		io.Reader
		io.Closer
	}{src, &closers}, nil
}

type closers []io.Closer

// Close closes each in order, once.
func (c *closers) Close() (err error) {
	for _, one := range *c {
		err = errors.Join(err, one.Close())
	}
	*c = nil
	return err
}

func uncompress(path string, magic []byte, whole io.Reader, window int) (io.Reader, io.Closer, error) {
	var open func(io.Reader) (io.Reader, func(), error)
	switch {
	case strings.HasSuffix(strings.ToLower(path), ".gz"), bytes.HasPrefix(magic, []byte("\x1f\x8b")):
		open = openGzip
	case strings.HasSuffix(strings.ToLower(path), ".zst"), bytes.HasPrefix(magic, []byte("\x28\xb5\x2f\xfd")):
		open = func(r io.Reader) (io.Reader, func(), error) { return openZstd(r, window) }
	default:
		return whole, nil, nil
	}
	z, done, err := open(bufio.NewReaderSize(whole, aheadSize))
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, nil, ErrTruncated
	case err != nil:
		return nil, nil, fmt.Errorf("unpack: %w", err)
	}
	a := readAhead(unpacked{z, window}, done)
	a.abandon = path == Stdin
	return a, a, nil
}

func openGzip(r io.Reader) (io.Reader, func(), error) {
	z, err := gzip.NewReader(r)
	return z, func() {}, err
}

// maxFrame bounds the memory that a zstd file can ask for.
const maxFrame = 512 << 20

func openZstd(r io.Reader, window int) (io.Reader, func(), error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(uint64(window)))
	if err != nil {
		return nil, nil, err
	}
	return z, z.Close, nil
}

// unpacked names the errors of compressed data.
type unpacked struct {
	z      io.Reader
	window int
}

// Read implements io.Reader.
func (u unpacked) Read(p []byte) (int, error) {
	n, err := u.z.Read(p)
	switch {
	case err == nil, err == io.EOF: //nolint:errorlint // io.EOF is never wrapped by a Reader
		return n, err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return n, ErrTruncated
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return n, fmt.Errorf("decompress the file: %w: the zstd window is limited to %d MiB; unpack the file yourself with `zstd -d --long=31`, and use the result", err, u.window>>20)
	}
	return n, fmt.Errorf("unpack: %w", err)
}

// toUTF8 returns f as UTF-8: by its byte order mark, or else from the declared encoding.
func toUTF8(f io.Reader, declared encoding.Encoding) (io.Reader, error) {
	first, whole := peek(f)
	switch {
	case declared != nil || len(first) > 0 && first[0] >= 0xfe: // UTF-8 has no such byte, and is read without a copy
		return transform.NewReader(whole, unicode.BOMOverride(cmp.Or(declared, encoding.Nop).NewDecoder())), nil
	case bytes.Contains(first, []byte{0}):
		return nil, fmt.Errorf("%w: it has NUL bytes, as UTF-16 without a byte order mark does: save it as UTF-8, or set `%w` on the job's source", ErrNotText, AsUTF16)
	}
	return whole, nil
}

// carriageReturns reads a file whose lines end in a lone carriage return, and replaces those with newlines.
type carriageReturns struct{ src io.Reader }

// Read implements io.Reader.
func (r carriageReturns) Read(p []byte) (int, error) {
	n, err := r.src.Read(p)
	newlines(p[:n])
	return n, err
}

func newlines(b []byte) {
	for i, c := range b {
		if c == '\r' {
			b[i] = '\n'
		}
	}
}

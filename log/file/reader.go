// Package file reads lines of JSON and CSV files as the records of a log that has an end: for bounded runs.
//
// A record's offset is its number, from 0. Blank lines are skipped and have none, a byte order mark at the start and the
// carriage return before a newline belong to no record, and the last line needs no newline. In CSV the first line is the
// header, which is not a record, and a quoted field may hold newlines.
package file

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"golang.org/x/text/encoding"

	"github.com/watershed-db/watershed/log"
)

// Format says how a file's bytes are split into records.
type Format uint8

const (
	// JSONL has a record a line. A line of nothing but spaces and tabs is blank.
	JSONL Format = iota
	// CSV is RFC 4180 with a header line. Only an empty line is blank. A quote opens a quoted field only at the field's
	// beginning. One that is still open at the end of the file or at MaxRecord counts as an ordinary character, and its
	// line is a record.
	CSV
	// JSON is JSONL, or one array of records, or records over several lines: as the file begins.
	JSON
)

// Stdin is the path that stands for standard input.
const Stdin = "-"

const (
	// DefaultMaxRecord is the longest record that is read, in bytes, unless Options say otherwise.
	DefaultMaxRecord = 16 << 20
	// firstBuffer is what is read at a time, and the size of the buffer until a longer record comes.
	firstBuffer = 512 << 10
	// oversizedPrefix is how much an oversized record keeps of itself.
	oversizedPrefix = 1 << 10
)

// Options say how a file is read.
type Options struct {
	Format Format
	// RecordTime is the log timestamp of all records; zero means that they have none.
	RecordTime time.Time
	// MaxRecord bounds a record, in bytes; 0 is DefaultMaxRecord. A longer one is returned as Oversized, with its
	// beginning alone, and takes no more memory than that bound.
	MaxRecord int
	// MaxWindow lowers the memory that a zstd file can ask for, in bytes; 0 leaves it at 512 MiB.
	MaxWindow int
	// Encoding is that of a file without a byte order mark; nil is UTF-8.
	Encoding encoding.Encoding
	// Recognize determines a CSV file's framing from its beginning. Open fails with its error. Without it, the first line
	// is the header and the separator is a comma.
	Recognize func(beginning []byte) (Framing, error)

	unpacked bool // the name says nothing about compression
	buffer   int  // the first buffer's size; tests make it small
}

// Error is where and why a file broke off. Place is in the unpacked text.
type Error struct {
	Path string
	Line int64 // of the line that could not be read whole, from 1
	Byte int64 // how much had been read, in bytes
	Err  error
}

// Error implements error.
func (e *Error) Error() string {
	return fmt.Sprintf("read %s: line %d, after %d bytes: %v", e.Path, e.Line, e.Byte, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// ErrTruncated is a compressed file that ends before its data does.
var ErrTruncated = errors.New("compressed data is truncated")

// Lines says on which lines of its file a record stands, from 1.
type Lines struct{ First, Last int64 }

// Reader reads one file. It implements log.Reader and is not safe for concurrent use.
type Reader struct {
	path    string
	options Options
	src     io.Reader
	closers closers

	buf  []byte
	r, w int   // the unread bytes are buf[r:w]
	base int64 // the place of buf[0] in the file
	eof  bool
	err  error // sticky
	scan scan

	framing *Framing // of a CSV file, else nil
	rows    bool     // lines that hold nothing but separators are blank
	values  *values  // of a JSON file that has no line for each record, else nil
	begun   bool     // its array has

	line      int64   // lines before r
	lines     []Lines // of the records of the last Read
	offset    int64
	timestamp int64
	header    []byte
	one       [1]log.Record
}

var _ log.Reader = (*Reader)(nil)

// Open opens the file at path, or standard input for Stdin. A name that ends in .gz, or a beginning that looks like it, is
// unpacked on the way. For CSV it reads the header, so it fails if that breaks off. An empty file has no records, and
// as CSV no header.
func Open(path string, options Options) (*Reader, error) {
	f := os.Stdin
	if path != Stdin {
		var err error
		if f, err = os.Open(path); err != nil {
			return nil, err
		}
	}
	r, err := newReader(path, f, options)
	if err != nil {
		_ = f.Close() // the first error counts
		return nil, err
	}
	return r, nil
}

// OpenText is Open for bytes that were read with OpenBytes. The name serves only for errors.
func OpenText(name string, text []byte, options Options) (*Reader, error) {
	options.unpacked = true
	return newReader(name, io.NopCloser(bytes.NewReader(text)), options)
}

func newReader(path string, f io.ReadCloser, options Options) (*Reader, error) {
	if options.MaxRecord <= 0 {
		options.MaxRecord = DefaultMaxRecord
	}
	if options.buffer <= 0 {
		options.buffer = firstBuffer
	}
	name := path
	if options.unpacked {
		name = ""
	}
	src, unpacker, err := unpack(name, f, min(cmp.Or(options.MaxWindow, maxFrame), maxFrame))
	if err != nil {
		return nil, &Error{Path: path, Line: 1, Err: err}
	}
	r := &Reader{path: path, options: options, timestamp: log.NoTimestamp, buf: make([]byte, options.buffer)}
	if unpacker != nil {
		r.closers = append(r.closers, unpacker)
	}
	r.src, err = toUTF8(src, options.Encoding)
	if err != nil {
		_ = r.closers.Close() // the first error counts
		return nil, &Error{Path: path, Line: 1, Err: err}
	}
	if path != Stdin {
		r.closers = append(r.closers, f)
	}
	if !options.RecordTime.IsZero() {
		r.timestamp = options.RecordTime.UnixMilli()
	}
	r.skipBOM()
	r.begin()
	if r.err != nil {
		err := r.err
		_ = r.Close() // the first error counts
		return nil, err
	}
	return r, nil
}

// skipBOM skips a byte order mark.
func (r *Reader) skipBOM() {
	for r.w-r.r < 3 && !r.eof && r.err == nil {
		r.fill()
	}
	if bytes.HasPrefix(r.buf[r.r:r.w], []byte("\xef\xbb\xbf")) {
		r.r += 3
	}
}

// beginningSize is how much of a file shows what it is.
const beginningSize = 64 << 10

// begin detects how the file divides into records, and skips what precedes the first one.
func (r *Reader) begin() {
	if r.options.Format == JSONL || r.err != nil {
		return
	}
	if r.options.Format == CSV {
		r.framing = new(Framing)
		if r.options.Recognize == nil {
			r.readHeader()
			return
		}
	}
	for r.w-r.r < beginningSize && !r.eof && r.err == nil {
		r.fill()
	}
	if r.err != nil {
		return
	}
	beginning := r.buf[r.r:r.w]
	if bytes.IndexByte(beginning, '\n') < 0 && bytes.IndexByte(beginning, '\r') >= 0 { // as old Macs end lines
		r.src = carriageReturns{r.src}
		newlines(beginning)
	}
	if r.options.Format == JSON {
		r.values = recognizeValues(beginning, r.eof)
		return
	}
	framing, err := r.options.Recognize(beginning)
	if err != nil {
		r.err = fmt.Errorf("%s: %w", r.path, err)
		return
	}
	r.framing, r.rows = &framing, true
	r.line = int64(bytes.Count(beginning[:framing.Skip], newline))
	r.r += framing.Skip
}

func (r *Reader) readHeader() {
	var rec log.Record
	if !r.frame(&rec) {
		return
	}
	if rec.Oversized {
		r.err = &Error{Path: r.path, Line: 1, Byte: r.base + int64(r.r), Err: fmt.Errorf("the header line is too long: more than %d bytes; check that the file is CSV and has a line break after its header", r.options.MaxRecord)}
		return
	}
	r.header = bytes.Clone(rec.Value)
	r.offset = 0
}

// Header returns the header line of a CSV file without its line end, nil if the file is empty. It stays valid.
func (r *Reader) Header() []byte { return r.header }

// Line returns the line on which the last record of the last Next or Read begins.
func (r *Reader) Line() int64 {
	if len(r.lines) == 0 {
		return 0
	}
	return r.lines[len(r.lines)-1].First
}

// Lines returns the lines of each record of the last Next or Read, valid until the next one.
func (r *Reader) Lines() []Lines { return r.lines }

// Next returns the next record, which is valid until the next Next, Read or Close, or io.EOF at the end.
func (r *Reader) Next() (*log.Record, error) {
	if _, err := r.Read(r.one[:]); err != nil {
		return nil, err
	}
	return &r.one[0], nil
}

// Read implements log.Reader. It returns what is at hand, so often less than dst would hold.
func (r *Reader) Read(dst []log.Record) (int, error) {
	if len(dst) == 0 {
		return 0, nil
	}
	r.lines = r.lines[:0]
	if !r.frame(&dst[0]) {
		if r.err != nil {
			return 0, r.err
		}
		return 0, io.EOF
	}
	n := 1 + r.plainLines(dst[1:])
	for n < len(dst) && r.buffered(&dst[n]) {
		n++
	}
	return n, nil
}

// plainLines does what buffered does for the next records, as long as each is a non-blank line in which quotes have no
// special meaning. It returns how many it read.
func (r *Reader) plainLines(dst []log.Record) (n int) {
	if r.values != nil || r.scan != (scan{}) {
		return 0
	}
	rest := r.buf[r.r:min(r.w, r.r+r.options.MaxRecord, r.r+len(dst)*oversizedPrefix)]
	separator := byte(' ')
	if r.framing != nil {
		separator = r.framing.separator()
		if q := bytes.IndexByte(rest, '"'); q >= 0 {
			rest = rest[:q]
		}
	}
	for ; n < len(dst); n++ {
		end := bytes.IndexByte(rest, '\n')
		if end <= 0 {
			break
		}
		line := rest[:end:end]
		if line[end-1] == '\r' {
			line = line[:end-1]
		}
		if (rest[0] <= ' ' || rest[0] == separator) && r.blank(line) {
			break
		}
		rest = rest[end+1:]
		r.r += end + 1
		r.line++
		r.emit(&dst[n], line, false, Lines{r.line, r.line})
	}
	return n
}

// Keep hands over the buffer that holds the records of the last Read, so that they stay valid, and continues in spare. It
// declines if that would mean copying more than half as much as was read.
func (r *Reader) Keep(spare []byte) (kept []byte, ok bool) {
	if unread := r.w - r.r; unread > r.r/2 || unread > len(spare)/2 {
		return nil, false
	}
	kept, r.buf = r.buf, spare
	r.base += int64(r.r)
	r.r, r.w = 0, copy(spare, kept[r.r:r.w])
	return kept, true
}

// frame takes the next record, reading as it must. It returns false at the end and on an error.
func (r *Reader) frame(rec *log.Record) bool {
	for !r.buffered(rec) {
		if r.err != nil {
			return false
		}
		win := r.window()
		full := len(win) == r.limit()
		switch {
		case !full && !r.eof:
			r.fill()
		case r.values != nil:
			return r.lastValue(rec)
		case len(win) == 0:
			return false
		case r.scan.backtrack(win):
		case full:
			return r.oversized(rec)
		case r.consume(len(win), len(win), rec):
			return true
		}
	}
	return true
}

// buffered takes the next record if all of it, with its newline, stands in the buffer. Nothing in the buffer moves.
func (r *Reader) buffered(rec *log.Record) bool {
	if r.values != nil {
		return r.nextValue(rec)
	}
	for {
		end := r.scan.end(r.window(), r.framing)
		if end < 0 {
			return false
		}
		if r.consume(end, end+1, rec) {
			return true
		}
	}
}

// limit is how long a record with its line end can be.
func (r *Reader) limit() int { return r.options.MaxRecord + len("\r\n") }

// window is what the next record can consist of, as far as it has been read.
func (r *Reader) window() []byte { return r.buf[r.r:min(r.w, r.r+r.limit())] }

// consume steps over size bytes and makes a record of the first length of them, unless they are blank.
func (r *Reader) consume(length, size int, rec *log.Record) bool {
	line := r.buf[r.r : r.r+length : r.r+length]
	at := r.stepOver(size)
	if n := len(line); n > 0 && line[n-1] == '\r' {
		line = line[:n-1]
	}
	if r.blank(line) {
		return false
	}
	if len(line) > r.options.MaxRecord {
		r.emit(rec, bytes.Clone(line[:min(len(line), oversizedPrefix)]), true, at)
		return true
	}
	r.emit(rec, line, false, at)
	return true
}

// stepOver steps over size bytes that end a line, and returns which lines they are.
func (r *Reader) stepOver(size int) Lines {
	first := r.line + 1
	r.line += int64(r.scan.newlines) + 1
	r.r += size
	r.scan = scan{barren: max(0, r.scan.barren-size)}
	return Lines{first, r.line}
}

func (r *Reader) emit(rec *log.Record, value []byte, oversized bool, at Lines) {
	r.lines = append(r.lines, at)
	rec.Offset, rec.Timestamp, rec.Key, rec.Value, rec.Headers, rec.Oversized = r.offset, r.timestamp, nil, value, nil, oversized
	r.offset++
}

func (r *Reader) blank(line []byte) bool {
	if len(line) == 0 {
		return true
	}
	if r.framing != nil {
		return r.rows && (line[0] == r.framing.separator() || line[0] == ' ') &&
			len(bytes.TrimLeft(line, string([]byte{r.framing.separator(), ' '}))) == 0
	}
	if line[0] > ' ' {
		return false
	}
	return len(bytes.TrimLeft(line, " \t\r")) == 0
}

// oversized steps over a record that fills the window, up to the next newline, whatever its quotes say.
func (r *Reader) oversized(rec *log.Record) bool {
	win := r.window()
	prefix := bytes.Clone(win[:min(len(win), oversizedPrefix)])
	at := r.stepOver(len(win))
	for {
		if i := bytes.IndexByte(r.buf[r.r:r.w], '\n'); i >= 0 {
			r.r += i + 1
			break
		}
		r.r = r.w
		if r.eof {
			break
		}
		if r.fill(); r.err != nil {
			return false
		}
	}
	r.emit(rec, prefix, true, at)
	return true
}

// fill reads once, after what is unread, which it moves to the front or into a larger buffer if there is no room.
func (r *Reader) fill() {
	if r.r == r.w {
		r.base += int64(r.r)
		r.r, r.w = 0, 0
	}
	if len(r.buf)-r.w < r.options.buffer/2 {
		to := r.buf
		if size := min(2*len(r.buf), r.limit()+r.options.buffer); r.w-r.r > len(r.buf)/2 && size > len(r.buf) {
			to = slices.Grow(r.buf, size-len(r.buf))[:size] // a buffer from Keep may have room
		}
		copy(to, r.buf[r.r:r.w])
		r.base += int64(r.r)
		r.buf, r.r, r.w = to, 0, r.w-r.r
	}
	for range 100 {
		n, err := r.src.Read(r.buf[r.w:])
		r.w += n
		switch {
		case errors.Is(err, io.EOF):
			r.eof = true
			return
		case err != nil:
			r.err = &Error{Path: r.path, Line: r.line + 1 + int64(bytes.Count(r.buf[r.r:r.w], []byte{'\n'})),
				Byte: r.base + int64(r.w), Err: err}
			return
		case n > 0:
			return
		}
	}
	r.err = &Error{Path: r.path, Line: r.line + 1, Byte: r.base + int64(r.w), Err: io.ErrNoProgress}
}

// Close implements log.Reader. It does not close standard input.
func (r *Reader) Close() error {
	if r.err == nil {
		r.err = os.ErrClosed
	}
	r.r, r.w = 0, 0
	return r.closers.Close()
}

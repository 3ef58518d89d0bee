// Package dump reads files of Avro and Protobuf records as a bounded log: Avro's container files, length-prefixed records,
// and JSON objects that a schema turns into records.
package dump

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/encode"
)

// readBytes is about how many bytes one Read returns.
const readBytes = 1 << 20

// Reader reads one file. It implements log.Reader.
type Reader struct {
	// Schema and Writer are the schema and type of all records, which have no header. Both are nil if the file does not
	// specify them.
	Schema *schema.Schema
	Writer *schema.Type

	path   string
	next   func(b []byte) (_ []byte, null bool, err error) // appends a record to b
	closer io.Closer
	text   *file.Reader // of a JSON file
	lines  []file.Lines
	bytes  []byte
	offset int64
	err    error
}

var jsonName = regexp.MustCompile(`(?i)\.(json|jsonl|ndjson)(\.gz|\.zst)?$`)

// IsJSON reports whether the name of a file says that it holds JSON. The contents can't tell: a brace is also a valid
// length prefix.
func IsJSON(path string) bool { return jsonName.MatchString(path) }

// Open opens a file, or standard input, which may be compressed. s and t, which may be nil, say how JSON objects become
// records.
func Open(path string, format schema.Format, s *schema.Schema, t *schema.Type) (*Reader, error) {
	if IsJSON(path) {
		return OpenJSON(path, s, t)
	}
	f, err := file.OpenBytes(path)
	if err != nil {
		return nil, err
	}
	r, in := &Reader{path: path, closer: f}, bufio.NewReaderSize(f, 1<<16)
	switch begin, _ := in.Peek(len(containerMagic)); {
	case string(begin) == containerMagic && format != schema.Avro:
		err = errors.New("the file is an Avro file, but the source's format is " + format.String() + ": set `format: avro` in the source, or use another file")
	case string(begin) == containerMagic:
		err = r.openContainer(in)
	case bytes.HasPrefix(begin, []byte{0}), string(begin) == "\xff\xff\xff\xff":
		r.next = func(b []byte) ([]byte, bool, error) { return readLengthPrefixed(in, b) }
	default:
		r.next = func(b []byte) ([]byte, bool, error) { return readVarintPrefixed(in, b) }
	}
	if err != nil {
		_ = f.Close() // the first error counts
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return r, nil
}

// OpenJSON is Open for a file of JSON objects, whatever its name.
func OpenJSON(path string, s *schema.Schema, t *schema.Type) (*Reader, error) {
	if s == nil {
		return nil, fmt.Errorf("%s contains JSON, which can't be converted to the source's format without a schema: set schema in the source", path)
	}
	convert, err := encode.FromJSON(s, t)
	if err != nil {
		return nil, fmt.Errorf("%s contains JSON, which can't be converted with the source's schema: %w", path, err)
	}
	text, err := file.Open(path, file.Options{Format: file.JSON, MaxRecord: decode.MaxRecord})
	if err != nil {
		return nil, err
	}
	r := &Reader{Schema: s, Writer: t, path: path, closer: text, text: text}
	r.next = func(b []byte) ([]byte, bool, error) {
		object, err := text.Next()
		if err != nil {
			return b, false, err
		}
		if b, err = convert(b, object.Value); err != nil {
			return b, false, fmt.Errorf("line %d is not a valid %s: %w", text.Line(), t, err)
		}
		r.lines = append(r.lines, file.Lines{First: text.Line(), Last: text.Line()})
		return b, false, nil
	}
	return r, nil
}

// Read implements log.Reader.
func (r *Reader) Read(dst []log.Record) (n int, _ error) {
	r.lines = r.lines[:0]
	r.bytes = r.bytes[:0]
	if r.bytes == nil {
		r.bytes = make([]byte, 0, 1<<16) // so that an empty record is not null
	}
	for ; n < len(dst) && r.err == nil && len(r.bytes) < readBytes; n++ {
		b, null, err := r.next(r.bytes)
		r.err = err
		if err != nil {
			if err != io.EOF { //nolint:errorlint // the end is never wrapped
				r.err = fmt.Errorf("read %s: record %d: %w", r.path, r.offset+1, err)
			}
			break
		}
		dst[n] = log.Record{Offset: r.offset, Timestamp: log.NoTimestamp, Value: b[len(r.bytes):len(b):len(b)]}
		if null {
			dst[n].Value = nil
		}
		r.bytes, r.offset = b, r.offset+1
	}
	if n > 0 {
		return n, nil
	}
	return 0, r.err
}

// Lines returns the lines of each record of the last Read, or none if the file has no lines.
func (r *Reader) Lines() []file.Lines { return r.lines }

// Close implements log.Reader.
func (r *Reader) Close() error { return r.closer.Close() }

var errBroken = errors.New("the file ends within a record, so it is truncated or in an unsupported format: want an Avro container file, length-prefixed records, " +
	"or JSON under a name that ends in .jsonl")

// unexpectedEOF turns the end of a file into an error.
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errBroken
	}
	return err
}

// readLengthPrefixed reads a record prefixed with its length in four big-endian bytes, as kcat's %R writes it: -1 is null.
func readLengthPrefixed(in *bufio.Reader, b []byte) (_ []byte, null bool, err error) {
	if _, err := in.Peek(1); err != nil {
		return b, false, err
	}
	var size uint32
	if err := binary.Read(in, binary.BigEndian, &size); err != nil || size == math.MaxUint32 {
		return b, true, unexpectedEOF(err)
	}
	b, err = appendNext(in, b, uint64(size), decode.MaxRecord)
	return b, false, err
}

// readVarintPrefixed reads a record prefixed with its length as a varint, as Protobuf's libraries write it.
func readVarintPrefixed(in *bufio.Reader, b []byte) (_ []byte, null bool, err error) {
	if _, err := in.Peek(1); err != nil {
		return b, false, err
	}
	size, err := binary.ReadUvarint(in)
	if err == nil {
		b, err = appendNext(in, b, size, decode.MaxRecord)
	}
	return b, false, unexpectedEOF(err)
}

// appendNext appends the next bytes. Memory grows with the bytes actually read, not with the length that the file claims.
func appendNext(in io.Reader, b []byte, size, most uint64) ([]byte, error) {
	if size > most {
		return b, fmt.Errorf("a length prefix in the file claims %d bytes, more than the limit of %d: the file is corrupt, or in an unsupported format", size, most)
	}
	for size > 0 {
		n := int(min(size, 1<<20))
		b, size = append(b, make([]byte, n)...), size-uint64(n)
		if _, err := io.ReadFull(in, b[len(b)-n:]); err != nil {
			return b, unexpectedEOF(err)
		}
	}
	return b, nil
}

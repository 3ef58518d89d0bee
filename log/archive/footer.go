package archive

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

const (
	// FormatVersion is the newest version of files. Its timestamps are microseconds, the only unit that all of Iceberg's readers get right.
	FormatVersion = 2
	// millisVersion differs only in that they are milliseconds.
	millisVersion = 1
)

// Bounds on a file. A Writer stays within them, and a reader takes no more.
const (
	// maxPlainBytes bounds the pages of a file after decompression, and maxFileBytes the file.
	maxPlainBytes = 96 << 20
	maxFileBytes  = 128 << 20
	// maxRows bounds the records of a file, and maxHeaders the headers of all of them.
	maxRows, maxHeaders = 1 << 18, 1 << 21
	// maxFooterBytes bounds the footer with the 8 bytes after it.
	maxFooterBytes = 16 << 10
	// maxList bounds the lists in footers and in headers of pages.
	maxList = 64
)

// The footer's keys: the summary in JSON, and the checksum of that text.
const summaryKey, checksumKey = "watershed.archive", "watershed.archive.crc32c"

// magic begins and ends a Parquet file.
const magic = "PAR1"

var errDamaged = errors.New("damaged")

// summary is what a file's footer says. Of the offsets from From to below Next, those without a row held no committed record.
type summary struct {
	Version int    `json:"version"`
	Log     string `json:"log"` // the prefix of the chain
	From    int64  `json:"from"`
	Next    int64  `json:"next"`
	// Lost says that the cluster had dropped these offsets before they could be archived. Such a file has no rows.
	Lost bool `json:"lost,omitempty"`
	// Before is the last record below From, and Last the last one below Next.
	Before link `json:"before,omitzero"`
	Last   link `json:"last,omitzero"`
	// Latest is the greatest timestamp below Next, in ms. It never falls along a chain, so that a time can be found by bisection.
	Latest int64 `json:"latest_ms"`

	Rows int `json:"rows"`
	// The pages end at byte PagesEnd, and everything up to there has the Checksum.
	PagesEnd int    `json:"pages_end"`
	Checksum uint32 `json:"crc32c"`
}

// link names a record as a position does: by the offset after it, and its hash. It is zero if no record is known.
type link struct {
	After int64   `json:"after"`
	Hash  hexHash `json:"hash"`
}

func linkTo(r *log.Record) link { return link{r.Offset + 1, hexHash(r.Hash(new(crdt.Hasher)))} }

// hexHash is a hash that is written in hexadecimal.
type hexHash crdt.Hash

// MarshalText implements encoding.TextMarshaler.
func (h hexHash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *hexHash) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(h)) {
		return hex.ErrLength
	}
	_, err := hex.Decode(h[:], text)
	return err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// checksumText returns what stands under checksumKey beside a summary.
func checksumText(summary string) string {
	return strconv.FormatUint(uint64(checksum([]byte(summary))), 10)
}

// parseFooter returns the summary from the last bytes of a file.
func parseFooter(end []byte) (summary, error) {
	end, ok := bytes.CutSuffix(end[max(len(end)-maxFooterBytes, 0):], []byte(magic))
	if !ok || len(end) < 4 {
		return summary{}, fmt.Errorf("%w: the archive file is truncated, or is not Parquet; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged)
	}
	size, end := binary.LittleEndian.Uint32(end[len(end)-4:]), end[:len(end)-4]
	var footer struct {
		Pairs []format.KeyValue `thrift:"5,optional"`
	}
	if size > uint32(len(end)) {
		return summary{}, fmt.Errorf("%w: the archive file's Parquet footer has the invalid size of %d bytes; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged, size)
	}
	if _, err := decodeThrift(end[len(end)-int(size):], &footer); err != nil {
		return summary{}, fmt.Errorf("%w: the archive file's Parquet footer can't be decoded; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged)
	}
	pairs := map[string]string{}
	for _, p := range footer.Pairs {
		pairs[p.Key] = p.Value
	}
	if pairs[checksumKey] != checksumText(pairs[summaryKey]) {
		return summary{}, fmt.Errorf("%w: the archive file's footer lacks Watershed's metadata, or the metadata's checksum does not match; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged)
	}
	return parseSummary(pairs[summaryKey])
}

func parseSummary(text string) (s summary, err error) {
	err = json.Unmarshal([]byte(text), &s) // it continues after a field of another type
	switch {
	case s.Version > FormatVersion:
		return summary{}, fmt.Errorf("the archive file has format version %d, and this build reads up to version %d: upgrade watershed", s.Version, FormatVersion)
	case err != nil, s.Version < millisVersion, s.From < 0, s.Next <= s.From, s.Next > maxOffset, s.Before.After > s.From, s.Last.After > s.Next,
		s.Rows < 0, s.Rows > maxRows, s.Lost && s.Rows > 0, s.PagesEnd < len(magic):
		return summary{}, fmt.Errorf("%w: the metadata in the archive file's footer is inconsistent; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged)
	}
	return s, nil
}

// decodeThrift decodes a structure of Parquet from the beginning of b, and returns its size.
func decodeThrift(b []byte, to any) (int, error) {
	r := new(thrift.CompactProtocol).NewReaderFromBytes(b)
	err := thrift.NewDecoder(bounded{r}).Decode(to)
	return r.BytesRead(), err
}

// bounded refuses long collections: the library allocates whatever their headers claim.
type bounded struct{ thriftReader }

// thriftReader has a name that does not hide its method Reader.
type thriftReader = thrift.Reader

var errUnbounded = errors.New("the archive file is damaged or was not written by Watershed: its Parquet footer has an unexpected Thrift set, map or oversized list; the file's records can't be read until you restore it, for example from the bucket's old versions")

// ReadList implements thrift.Reader.
func (b bounded) ReadList() (thrift.List, error) {
	l, err := b.thriftReader.ReadList()
	if l.Size > maxList {
		return l, errUnbounded
	}
	return l, err
}

// ReadSet implements thrift.Reader.
func (bounded) ReadSet() (thrift.Set, error) { return thrift.Set{}, errUnbounded }

// ReadMap implements thrift.Reader.
func (bounded) ReadMap() (thrift.Map, error) { return thrift.Map{}, errUnbounded }

// Discard skips bytes. The library looks for this method, which thrift.Reader lacks.
func (b bounded) Discard(n int) (int, error) {
	return b.thriftReader.(interface{ Discard(int) (int, error) }).Discard(n)
}

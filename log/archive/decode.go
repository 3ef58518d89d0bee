package archive

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"unsafe"

	"github.com/klauspost/compress/snappy"
	"github.com/parquet-go/parquet-go/format"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/log"
)

// file is a decoded file. Its memory is used again by the next decode.
type file struct {
	summary
	records []log.Record
	headers []crdt.Header // of all records
	plain   []byte        // the pages, which records and headers point into
	levels  [2][]byte

	held   budget.Reservation // for all of that
	fitted bool               // there was room for it
}

var spareFiles = sync.Pool{New: func() any { return new(file) }}

// newFile returns a file to load into, which has to be freed.
func (a *Archive) newFile() *file {
	f := spareFiles.Get().(*file)
	f.held = budget.In(a.Memory)
	return f
}

func (f *file) free() {
	f.held.Release()
	spareFiles.Put(f)
}

// size returns the memory that the file takes, which may be left from a larger one.
func (f *file) size() int {
	return cap(f.plain) + cap(f.records)*int(unsafe.Sizeof(log.Record{})) + cap(f.headers)*int(unsafe.Sizeof(crdt.Header{}))
}

// page is a page of plain values, each with its levels: see appendRow.
type page struct {
	count                  int
	repetition, definition []byte
	values                 []byte
	short                  bool // a value was asked for that the page lacks
}

// maxPageHeaderBytes bounds the header of a page.
const maxPageHeaderBytes = 256

var errPage = errors.New("corrupt archive file: a Parquet page can't be decoded; the file's records can't be read until you restore it, for example from the bucket's old versions")

// decode reads what encode has written, and no other Parquet. The library's reader would trust the sizes that a file claims, and
// copy every value.
func (f *file) decode(content []byte) (err error) {
	f.summary, err = parseFooter(content)
	if err != nil {
		return err
	}
	if f.PagesEnd > len(content) || checksum(content[:f.PagesEnd]) != f.Checksum {
		return fmt.Errorf("%w: the archive file's checksum does not match its content; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged)
	}
	pages, err := f.decompress(content[len(magic):f.PagesEnd])
	if err == nil {
		err = f.fill(pages)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	next := f.From
	for i := range f.records {
		if f.records[i].Offset < next || f.records[i].Offset >= f.Next {
			return fmt.Errorf("%w: offset %d is out of order, or outside the archive file's offset range; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged, f.records[i].Offset)
		}
		next = f.records[i].Offset + 1
	}
	if !f.Lost && f.lastBelow(f.Next) != f.Last {
		return fmt.Errorf("%w: the archive file's last record is not the one that the file's footer names; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged)
	}
	return nil
}

// search returns the number of records below an offset.
func (f *file) search(offset int64) int {
	n, _ := slices.BinarySearchFunc(f.records, offset, func(r log.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
	return n
}

// lastBelow returns the last record below an offset that is From or more.
func (f *file) lastBelow(offset int64) link {
	if n := f.search(offset); n > 0 {
		return linkTo(&f.records[n-1])
	}
	return f.Before
}

// decompress returns the pages of all columns. Their levels are still at the beginning of their values.
func (f *file) decompress(b []byte) (pages []page, err error) {
	const maxPages = 1 << 14
	total := 0
	for len(b) > 0 {
		var h format.PageHeader
		n, err := decodeThrift(b[:min(len(b), maxPageHeaderBytes)], &h)
		size, count := int(h.CompressedPageSize), int(h.DataPageHeader.V.NumValues)
		if err != nil || size < 0 || size > len(b)-n || count <= 0 || count > maxRows+maxHeaders || len(pages) == maxPages {
			return nil, errPage
		}
		plain, err := snappy.DecodedLen(b[n : n+size])
		if total += plain; err != nil || total > maxPlainBytes {
			return nil, errPage
		}
		pages, b = append(pages, page{count: count, values: b[n : n+size]}), b[n+size:]
	}
	f.plain = slices.Grow(f.plain[:0], total)
	free := f.plain[:total]
	for i := range pages {
		pages[i].values, err = snappy.Decode(free, pages[i].values)
		if err != nil {
			return nil, errPage
		}
		free = free[len(pages[i].values):]
	}
	return pages, nil
}

// fill sets the records from the pages, column by column.
func (f *file) fill(pages []page) error {
	f.records, f.headers = slices.Grow(f.records[:0], f.Rows)[:f.Rows], f.headers[:0]
	for column := offsetColumn; column <= valueColumn; column++ {
		for rest := f.records; len(rest) > 0; pages = pages[1:] {
			if len(pages) == 0 || pages[0].count > len(rest) || !f.fillColumn(column, &pages[0], rest[:pages[0].count]) {
				return errPage
			}
			rest = rest[pages[0].count:]
		}
	}
	pages, entries, err := f.fillHeaderKeys(pages)
	if err != nil {
		return err
	}
	return f.fillHeaderValues(pages, entries)
}

// fillColumn sets one field of records from a page, and reports whether the page holds just their values.
func (f *file) fillColumn(column int, p *page, records []log.Record) bool {
	if column != offsetColumn {
		p.definition = p.cutLevels(&f.levels[0], 1)
	}
	if p.short {
		return false
	}
	for i := range records {
		switch r := &records[i]; column {
		case offsetColumn:
			r.Offset = p.int64()
		case timestampColumn:
			r.Timestamp = log.NoTimestamp
			if p.definition[i] == 1 {
				r.Timestamp = recordTimestamp(p.int64(), f.Version)
			}
		case keyColumn:
			r.Key = p.bytes(p.definition[i] == 1)
		case valueColumn:
			r.Value = p.bytes(p.definition[i] == 1)
		}
	}
	return p.finished()
}

// fillHeaderKeys gives each record its headers, without their values. It returns the pages of the next column, and how many
// entries that has: one for each header, and one for each record without any.
func (f *file) fillHeaderKeys(pages []page) (rest []page, entries int, err error) {
	row, first := -1, 0
	for ; row < len(f.records)-1; pages = pages[1:] { // a page ends with a record
		if len(pages) == 0 {
			return nil, 0, errPage
		}
		p := &pages[0]
		p.repetition, p.definition = p.cutLevels(&f.levels[0], 1), p.cutLevels(&f.levels[1], 1)
		if entries += p.count; p.short || entries > maxRows+maxHeaders || p.repetition[0] != 0 {
			return nil, 0, errPage
		}
		for i, again := range p.repetition {
			if again == 0 {
				if row++; row == len(f.records) {
					return nil, 0, errPage
				}
				first, f.records[row].Headers = len(f.headers), nil
			}
			if p.definition[i] == 1 {
				f.headers = append(f.headers, crdt.Header{Key: string(p.bytes(true))})
				f.records[row].Headers = f.headers[first:]
			}
		}
		if !p.finished() {
			return nil, 0, errPage
		}
	}
	if len(f.headers) > 0 { // they may have moved since the first were appended
		all := f.headers
		for i := range f.records {
			if n := len(f.records[i].Headers); n > 0 {
				f.records[i].Headers, all = all[:n:n], all[n:]
			}
		}
	}
	return pages, entries, nil
}

func (f *file) fillHeaderValues(pages []page, entries int) error {
	rest := f.headers
	for i := range pages {
		p := &pages[i]
		if entries -= p.count; entries < 0 {
			return errPage
		}
		p.repetition, p.definition = p.cutLevels(&f.levels[0], 1), p.cutLevels(&f.levels[1], 2)
		for _, level := range p.definition {
			if level > 0 {
				if len(rest) == 0 {
					return errPage
				}
				rest[0].Value, rest = p.bytes(level == 2), rest[1:]
			}
		}
		if !p.finished() {
			return errPage
		}
	}
	if entries > 0 || len(rest) > 0 {
		return errPage
	}
	return nil
}

func (p *page) finished() bool { return !p.short && len(p.values) == 0 }

func (p *page) int64() int64 {
	if len(p.values) < 8 {
		p.short = true
		return 0
	}
	v := binary.LittleEndian.Uint64(p.values)
	p.values = p.values[8:]
	return int64(v)
}

// bytes returns the next value if it is defined, and otherwise nil.
func (p *page) bytes(defined bool) []byte {
	if !defined {
		return nil
	}
	if len(p.values) < 4 || uint64(binary.LittleEndian.Uint32(p.values)) > uint64(len(p.values)-4) {
		p.short = true
		return nil
	}
	end := 4 + int(binary.LittleEndian.Uint32(p.values))
	v := p.values[4:end:end]
	p.values = p.values[end:]
	return v
}

// cutLevels returns a level of 1 or 2 bits for each entry of the page, in the memory of buffer. They are stored in runs: of one
// level, or of groups of 8 that are packed into bits.
func (p *page) cutLevels(buffer *[]byte, bits int) []byte {
	runs := p.bytes(true)
	*buffer = slices.Grow((*buffer)[:0], p.count)[:p.count]
	for rest := *buffer; len(rest) > 0; {
		head, n := binary.Uvarint(runs)
		length, packed := int(min(head>>1, uint64(len(rest)))), head&1 == 1
		size := 1
		if packed {
			size, length = length*bits, min(8*length, len(rest))
		}
		if n <= 0 || size > len(runs)-n {
			p.short = true
			return nil
		}
		run := runs[n : n+size]
		for i := range rest[:length] {
			if packed {
				rest[i] = run[i*bits/8] >> (i * bits % 8) & (1<<bits - 1)
			} else {
				rest[i] = run[0]
			}
		}
		rest, runs = rest[length:], runs[n+size:]
	}
	return *buffer
}

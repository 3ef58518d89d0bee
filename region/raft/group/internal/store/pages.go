package store

import (
	"io"
	"slices"
	"sync"
	"unsafe"
)

// pageBytes is the unit of a write that bypasses the page cache: of its offset, its length and its address in memory.
const pageBytes = 4 << 10

// pages gathers data for one such write.
type pages struct{ buffer []byte }

var idlePages = sync.Pool{New: func() any { return new(pages) }}

// writePages writes pieces one after the other at an offset, and fills the last page with zeros. It returns the offset after that page.
func writePages(to io.WriterAt, offset uint64, pieces [][]byte) (end uint64, err error) {
	size := 0
	for _, piece := range pieces {
		size += len(piece)
	}
	size = (size + pageBytes - 1) / pageBytes * pageBytes
	p := idlePages.Get().(*pages)
	defer idlePages.Put(p)
	data := p.empty(size)
	for _, piece := range pieces {
		data = append(data, piece...)
	}
	clear(data[len(data):size])
	_, err = to.WriteAt(data[:size], int64(offset))
	return offset + uint64(size), err
}

// empty returns room for size bytes that begins at a page's address.
func (p *pages) empty(size int) []byte {
	p.buffer = slices.Grow(p.buffer, size+pageBytes)
	start := -uintptr(unsafe.Pointer(unsafe.SliceData(p.buffer))) % pageBytes
	return p.buffer[start:start]
}

package rows

import (
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
)

// textBlock bounds the blocks of memory that hold the texts of rows.
const textBlock = 16 << 10

// textBlocks copies texts out of buffers that are used again, many with one allocation. A row's values are immutable, so no byte of a
// block is written twice.
type textBlocks struct{ block []byte }

// keep returns a copy of some bytes that stays as it is.
func (t *textBlocks) keep(part []byte) []byte {
	if len(part) > cap(t.block)-len(t.block) {
		t.block = make([]byte, 0, max(len(part), min(2*cap(t.block)+128, textBlock)))
	}
	start := len(t.block)
	t.block = append(t.block, part...)
	return t.block[start:]
}

// own returns a copy of a value that stays as it is.
func (t *textBlocks) own(v crdt.Value) crdt.Value {
	if v.Kind() != crdt.KindText {
		return v.Clone()
	}
	kept := t.keep(unsafe.Slice(unsafe.StringData(v.Text()), len(v.Text())))
	return crdt.Text(unsafe.String(unsafe.SliceData(kept), len(kept)))
}

package catalog

import (
	"encoding/binary"
	"maps"

	"github.com/watershed-db/watershed/crdt"
)

// drawnBit is set in the Epoch of every entry that a Writer makes. So its id is above those of all copied entries, and a region that
// has only those takes no new job or table for one that was deleted.
const drawnBit = 1 << 62

// Drawn reports whether an id or a stamp is that of an entry that a Writer has made.
func Drawn(id [16]byte) bool { return binary.BigEndian.Uint64(id[:])&drawnBit != 0 }

// EpochOf returns the epoch of the owner that has written the entry with an id or a stamp, or a later one that the owner knew of.
func EpochOf(id [16]byte) uint64 { return binary.BigEndian.Uint64(id[:]) &^ drawnBit }

// Writer is what the owner adds to the entries of one command.
type Writer struct {
	Nonce uint32 // random, since an owner on old disks uses epochs and positions again
}

// draw gives an entry an id above last.
func (w *Writer) draw(e *Entry, last crdt.GenerationID) {
	e.Epoch = max(e.Epoch, EpochOf(last)) | drawnBit
	e.Serial = e.Position<<32 | uint64(w.Nonce)
}

// Decide returns the entries that a command adds to a catalog, and the generation or table that it is about. It fails as
// Command.Entry does.
func (w Writer) Decide(c Command, r *Catalog, d Deployment) (entries []Entry, about crdt.GenerationID, _ error) {
	writing := *r
	writing.writer = &w
	first, rest, err := Entries(c, &writing, d)
	if err != nil {
		return nil, first.Generation, err
	}
	entries = append([]Entry{first}, rest...)
	tips := maps.Clone(r.tips)
	for i, e := range entries {
		if s := e.subject(); s != "" && e.Follows == (crdt.GenerationID{}) {
			entries[i].Follows, tips[s] = tips[s], e.ID()
		}
	}
	return entries, first.Generation, nil
}

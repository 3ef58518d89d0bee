package shard

import (
	"bytes"
	"maps"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// MaxNote bounds the value of a Note in bytes.
const MaxNote = 1 << 20

// Note replaces one of a shard's notes: small values that only this region keeps and only their writer understands.
// Revision must be the note's current one, 0 if there is no such note; otherwise the command is refused, or a duplicate if
// the value is the same.
type Note struct {
	Name     string // at most MaxName bytes
	Revision uint64 // the current one
	Value    []byte // at most MaxNote bytes
}

// KeptNote is a note as the shard has it.
type KeptNote struct {
	Revision uint64 // how often it was written
	Index    uint64 // of the command that wrote it
	Value    []byte // not to be modified
}

func (c *Note) AppendBody(b []byte) []byte {
	return wire.AppendBytes(appendUvarint(wire.AppendBytes(b, c.Name), c.Revision), c.Value)
}

func (c *Note) ReadBody(r *catalog.Reader) {
	c.Name, c.Revision, c.Value = r.Text(catalog.MaxName), r.Uvarint(), r.Bytes(MaxNote)
}

// Note returns one of the shard's notes, of revision 0 where it was never written.
func (s *State) Note(name string) KeptNote { return s.notes[name] }

func noteKey(note string) []byte { return name(nameNote, []byte(note)) }

func (a *applier) note(c *Note) {
	kept := a.st.notes[c.Name]
	switch {
	case kept.Revision == c.Revision+1 && bytes.Equal(kept.Value, c.Value):
		a.end(Duplicate, "")
		return
	case kept.Revision != c.Revision:
		a.end(Refused, "the note has revision %d, not %d", kept.Revision, c.Revision)
		return
	}
	next := KeptNote{c.Revision + 1, a.index, bytes.Clone(c.Value)}
	notes := maps.Clone(a.st.notes)
	if notes == nil {
		notes = map[string]KeptNote{}
	}
	notes[c.Name] = next
	a.st.notes = notes
	a.Set(noteKey(c.Name), wire.AppendBytes(appendUvarint(appendUvarint([]byte{catalog.RecordVersion}, next.Revision), next.Index), next.Value))
	a.end(Applied, "")
}

func (l *loader) note(name, value *catalog.Reader) {
	value.RecordVersion()
	if l.st.notes == nil {
		l.st.notes = map[string]KeptNote{}
	}
	l.st.notes[string(name.Rest())] = KeptNote{value.Uvarint(), value.Uvarint(), value.Bytes(MaxNote)}
}

package tables

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Bounds of the commands that bring a copy of tables.
const (
	MaxJoined    = 14 << 20 // bytes of a value in a Chunk: what regions hold of one between them
	maxChunkRows = 1 << 16
	maxParts     = 1 << 20 // chunks of a copy
)

// Row is a value of a copy as it is stored there.
type Row struct {
	Row   []byte // RowName
	Value []byte // as crdt/table writes it
}

// Stage opens a copy beside the shard's own, to be filled by chunks; one that was open before is dropped. The
// result's Copy is its number. It is refused while an adopted one is being merged.
type Stage struct{}

// Chunk adds values to the copy beside, or a part of its sessions. Chunks are numbered from 0 and taken each once, in
// order.
type Chunk struct {
	Copy, Number uint32
	Rows         []Row  // in order of their names
	Sessions     []byte // encoded table.Sessions; nil for none
}

// Adopt puts a filled copy into effect, with the tips and floor that cover it. From now on a key's value is the join of
// both copies.
type Adopt struct {
	Copy, Chunks uint32
	Floor        int64
	Tips         table.Tips
}

// Merge merges both copies' values of the next keys: all from From up to To, or to the end. Keys names those that either holds.
type Merge struct {
	Copy     uint32
	From, To []byte // names of rows: From as StagedCopy.Merged says, To is merged with it
	End      bool   // To is the last
	Keys     [][]byte
}

// Abandon drops the copy beside, if it has that number and was not adopted.
type Abandon struct{ Copy uint32 }

func (s *Step) Stage(*Stage) {
	if x := s.Staged; x != nil && x.Adopted {
		s.Refuse("copy %d is being merged", x.Copy)
		return
	}
	s.unstage()
	t := s.State
	s.headChanged = true
	t.copies++
	t.Staged = &StagedCopy{Copy: t.copies}
	s.Copy = t.copies
}

// unstage drops what the copy beside holds, if there is one.
func (s *Step) unstage() {
	if s.Staged == nil {
		return
	}
	s.headChanged = true
	s.Staged = nil
	for _, kind := range []byte{kindBeside, kindPart} {
		s.Clear(keyspace.PrefixRange(nameOf(kind)))
	}
}

// staging returns the copy that is being filled, if it has a number; nil after it has ended the command.
func (s *Step) staging(copy uint32) *StagedCopy {
	x := s.Staged
	if x == nil || x.Copy != copy || x.Adopted {
		s.Refuse("copy %d is not open", copy)
		return nil
	}
	return x
}

func (s *Step) Chunk(c *Chunk) {
	x := s.staging(c.Copy)
	switch {
	case x == nil:
		return
	case c.Number < x.Chunks:
		s.Duplicate("")
		return
	case c.Number > x.Chunks:
		s.Refuse("chunk %d is missing", x.Chunks)
		return
	}
	for _, row := range c.Rows {
		if !s.Told.Dropped(tabledef.ID(row.Row[:16])) {
			s.Set(nameOf(kindBeside, row.Row), row.Value)
		}
	}
	if c.Sessions != nil {
		s.Set(partKey(c.Number), c.Sessions)
	}
	next := *x
	next.Chunks++
	s.headChanged = true
	s.Staged = &next
}

func (s *Step) Abandon(c *Abandon) {
	if x := s.Staged; x == nil || x.Copy != c.Copy || x.Adopted {
		s.Duplicate("")
		return
	}
	s.unstage()
}

func (s *Step) Adopt(c *Adopt) {
	x := s.staging(c.Copy)
	switch {
	case x == nil:
		return
	case x.Chunks != c.Chunks:
		s.Refuse("copy %d has %d chunks, not %d", x.Copy, x.Chunks, c.Chunks)
		return
	case s.Covers(c.Tips) && c.Floor <= s.sessions.Floor():
		s.unstage()
		s.Duplicate("")
		return
	}
	t := s.State
	s.headChanged = true
	next := *x
	next.Adopted, next.Own, next.Theirs = true, t.sessions.Floor(), c.Floor
	t.Staged = &next
	s.raise(c.Floor)
	for i := range x.Chunks {
		if b, ok := s.Get(partKey(i)); ok {
			s.joinSessions(b)
		}
	}
	s.Clear(keyspace.PrefixRange(nameOf(kindPart)))
	tips := table.Tips{}
	tips.Join(t.Tips)
	tips.Join(c.Tips)
	tips.Sweep(t.Swept)
	for _, actor := range lists.SortedKeys(c.Tips) {
		if tip, kept := tips[actor]; kept {
			s.Set(tipKeyOf(actor), table.Tips{actor: tip}.Append(nil))
		}
	}
	t.Tips = tips
}

// joinSessions adds a part of another copy's sessions. Those below the floor are complete.
func (s *Step) joinSessions(b []byte) {
	t := s.State
	part, err := table.DecodeSessions(b)
	if err != nil {
		s.Fail(fmt.Errorf("%w: decode the client sessions of a table state transfer: %w", catalog.ErrState, err))
		return
	}
	part.Raise(t.sessions.Floor())
	before := map[table.SessionID]string{}
	for id := range part.All() {
		before[id] = string(t.sessions.AppendOne(nil, id))
		t.Beyond -= t.sessions.Beyond(id)
	}
	t.sessions.Join(part)
	for id := range part.All() {
		t.Beyond += t.sessions.Beyond(id)
		if after := t.sessions.AppendOne(nil, id); string(after) != before[id] {
			s.Set(sessionKey(id), after)
		}
	}
}

func (s *Step) Merge(c *Merge) {
	t := s.State
	x := t.Staged
	if x == nil || x.Copy != c.Copy || !x.Adopted || !bytes.Equal(x.Merged, c.From) {
		s.Refuse("copy %d is not merged up to there", c.Copy)
		return
	}
	values := lists.Map(c.Keys, func(row []byte) table.Value { return s.merged(x, row) })
	next := *x
	next.Merged = append(bytes.Clone(c.To), 0)
	from := nameOf(kindBeside, c.From)
	s.Clear(from, nameOf(kindBeside, next.Merged))
	s.headChanged = true
	t.Staged = &next
	if c.End {
		s.unstage()
	}
	for i, row := range c.Keys {
		if v := values[i]; v != nil {
			v.Fold(t.sessions)
			s.setValue(row, v)
		}
	}
}

// merged returns what both copies hold of a row, nil if neither does any more.
func (s *Step) merged(x *StagedCopy, row []byte) table.Value {
	var r stored
	r.own, r.inOwn = s.Get(nameOf(kindValue, row))
	r.beside, r.inBeside = s.Get(nameOf(kindBeside, row))
	of, ok := table.TypeOf(r.own)
	if !ok {
		of, ok = table.TypeOf(r.beside)
	}
	if !ok {
		return nil
	}
	v, _, err := joinRows(of, s.State, x, r)
	if err != nil {
		s.Fail(fmt.Errorf("%w: a table's value: %w", catalog.ErrState, err))
		return nil
	}
	return v
}

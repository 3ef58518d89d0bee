package rows

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// Presence says what a shard knows of the partner of a foreign key.
type Presence uint8

// The presences. Copies store them.
const (
	Absent   Presence = iota
	Present           // with a name and values
	Doubtful          // it is withheld, so it may match or not
	Pending           // its shard has not answered the subscription yet
)

// Partner is the one record that a key has in the input that a plan.KeyLookup reads.
type Partner struct {
	Presence
	Limit  Caveat // for which it is Doubtful
	Name   []byte
	Values []crdt.Value
}

// answerHead is the number of an answer's values before those of the partner.
const answerHead = 3

// Answer sets a row to the one that a lookup's index has for a subscription. Its key is the foreign key, and its only member the subscriber.
// The row shares the partner's memory.
func (p *Partner) Answer(row *Row, foreignKey []byte, to keyspace.ShardID) {
	head := append(row.Values[:0], crdt.Int(int64(p.Presence)), crdt.Int(int64(p.Limit)), record.Text(p.Name))
	*row = Row{Start: crdt.MinTime, End: crdt.MaxTime, Time: crdt.MaxTime - 1, Revision: 1, Key: foreignKey,
		KeyValues: append(row.KeyValues[:0], crdt.Int(int64(to))), Values: append(head, p.Values...)}
}

// Copies finds the slots of a lookup's plan.KeyLookup.Copies. keyspace.Iter is one.
type Copies interface {
	SkipTo(crdt.Slot)
	Step() bool
	Live() bool
	Stream
}

// PartnerSlots is where one state of a shard has the partners of a lookup.
type PartnerSlots struct {
	Own    Store                  // the join's
	Copies func() (Copies, error) // called at most once. Whoever made it closes the result
	// These are nil, or stand in for the others where they can.
	RecalledOwn, RecalledCopies Recall
}

// Partners finds the partners of a lookup in one state of a shard: among the join's own slots, or else among the copies.
// It is not safe for concurrent use.
type Partners struct {
	in     Scanner
	input  int
	slots  PartnerSlots
	copies Copies // nil until one is sought
	own    keyspace.ShardID
	shards int

	key    []byte // that found is of, if known
	known  bool
	found  Partner
	sought []byte
	name   []byte
	values []crdt.Value

	remembered map[string]*Partner  // by foreign key
	hasRoom    func(bytes int) bool // nil unless more are to be remembered
}

// NewPartners returns those of a lookup, on one of so many shards.
func NewPartners(l *plan.KeyLookup, slots PartnerSlots, own keyspace.ShardID, shards int) *Partners {
	p := &Partners{in: NewScanner(l.Join, slots.Own), input: 1 - l.Driving, slots: slots, own: own, shards: shards}
	p.in.recallFrom(slots.RecalledOwn)
	p.in.KeepsWithheld = true
	span := Everything()
	span.Withheld = func(w Withheld) { p.found.Limit = w.Limit }
	p.in.Begin(span)
	p.in.Enter(crdt.MaxTime)
	return p
}

// Remember has Find keep the partners that it reads, until hasRoom first refuses the bytes of one.
func (p *Partners) Remember(hasRoom func(bytes int) bool) {
	p.remembered, p.hasRoom = map[string]*Partner{}, hasRoom
}

func (p *Partners) rememberFound() {
	const entry = 160
	if !p.hasRoom(entry + len(p.key) + len(p.found.Name) + SizeOfValues(p.found.Values)) {
		p.hasRoom = nil
		return
	}
	kept := p.found
	kept.Name, kept.Values = bytes.Clone(kept.Name), cloneValues(kept.Values)
	p.remembered[string(p.key)] = &kept
}

// Find returns the partner of a foreign key without nulls. It is valid until the next call.
func (p *Partners) Find(foreignKey []byte) (_ *Partner, err error) {
	if p.known && bytes.Equal(p.key, foreignKey) {
		return &p.found, nil
	}
	if kept := p.remembered[string(foreignKey)]; kept != nil {
		return kept, nil
	}
	p.key, p.found = append(p.key[:0], foreignKey...), Partner{}
	if home := keyspace.ShardOf(foreignKey, p.shards); home == p.own {
		err = p.readOwn()
	} else {
		err = p.readCopy(home)
	}
	p.known = err == nil
	if p.known && p.hasRoom != nil {
		p.rememberFound()
	}
	return &p.found, err
}

func (p *Partners) readOwn() error {
	p.in.SetKey(p.key)
	p.in.visit++
	scan := p.in.Scan(p.input, -Far, Far)
	switch run := scan.Next(); {
	case len(run) == 0:
	case run[0].Withheld:
		p.found.Presence = Doubtful
	default:
		p.found = Partner{Presence: Present, Name: run[0].Name, Values: run[0].Values}
	}
	return p.in.Err
}

func (p *Partners) readCopy(home keyspace.ShardID) error {
	p.sought = plan.AppendCopyKey(p.sought[:0], p.key, home)
	encoded, err := p.copyCell()
	if encoded == nil {
		p.found.Presence = Pending
		return err
	}
	var cell record.Cell
	if err = cell.Read(encoded); err == nil {
		p.values, err = crdt.DecodeValues(p.values[:0], cell.Values)
	}
	if err == nil && len(p.values) < answerHead {
		err = crdt.ErrEncoding
	}
	if err != nil {
		return fmt.Errorf("read the copy of a row that a join looks up: %w", err)
	}
	p.name = append(p.name[:0], p.values[2].Text()...)
	p.found = Partner{Presence: Presence(p.values[0].Int()), Limit: Caveat(p.values[1].Int()), Name: p.name, Values: p.values[answerHead:]}
	if p.found.Presence == Present {
		return checkKept(len(p.found.Values), len(p.in.body.Kept[p.input]))
	}
	return nil
}

// copyCell returns the cell of the copy with the key p.sought. It is nil if there is none, and after an error.
func (p *Partners) copyCell() (cell []byte, err error) {
	slot := crdt.Slot{Time: crdt.MaxTime, Key: p.sought}
	withoutPart, _, _ := keyspace.CutPart(p.sought)
	if r := p.slots.RecalledCopies; r != nil && r.Select(0, withoutPart, nil) {
		if r.SeekGE(slot) {
			cell = r.Cell()
		}
		return cell, nil
	}
	if p.copies == nil {
		opened, err := p.slots.Copies()
		if err != nil {
			return nil, err
		}
		p.copies = opened
	}
	if p.copies.SkipTo(slot); p.copies.Step() && bytes.Equal(p.copies.Slot().Key, p.sought) && p.copies.Live() {
		cell = p.copies.Cell()
	}
	return cell, p.copies.Err()
}

// Singles makes the rows of a global stage of aggregates that has a single record for each key, without any slot.
type Singles struct {
	walk *walk
	cell *crdt.Cell
}

// NewSingles returns those of a stage. emit is as in Maker.Rows.
func NewSingles(stage *plan.Stage, span Span, emit func(*Row) error) *Singles {
	k := NewMaker(stage).newWalk(span, emit)
	return &Singles{walk: k, cell: crdt.NewCell(k.schema)}
}

// Make makes the row of a key whose record gives the aggregates some arguments.
func (s *Singles) Make(key []byte, args []crdt.Value, at crdt.Order) error {
	s.cell.Reset()
	s.cell.Touch(at.Time)
	for i, v := range args {
		s.cell.Add(i, v, at)
	}
	return s.walk.make(crdt.MinTime, crdt.MaxTime, key, s.cell)
}

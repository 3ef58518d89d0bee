package plan

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/record"
)

// KeyLookup is a join whose driving rows stay where they are, and look their partners up by the join's key, the foreign key.
// The join stores only the partners. Two helper stages take the place of its driving input:
//
//	driver --> Index --> Copies
//
// The driving edge leads to the Index. It gives each row an entry on its own shard, which tells who refers to a partner. If the partner
// lies on another shard, it also gives that one a subscription, which counts the rows of one shard with one foreign key.
//
// The rows of the Index are the answers: one for each subscription, with the partner or the news that there is none. Copies has them on the
// shards that have subscribed. A job on one shard has no subscriptions.
//
// Helper stages and the edges into Copies are numbered after the job's own, as previews are. No job has both.
type KeyLookup struct {
	Join          *Stage
	Driving       int // the input of Join
	Index, Copies *Stage
}

// IndexEdge returns the edge into the Index. It has the number of the join's driving edge.
func (l *KeyLookup) IndexEdge() Edge { return l.Index.Edges[0] }

// CopiesEdge returns the edge into Copies.
func (l *KeyLookup) CopiesEdge() Edge { return l.Copies.Edges[0] }

// DrivingEdge returns the edge into the join's driving input, as the job's file has it.
func (l *KeyLookup) DrivingEdge() Edge {
	e, _ := lists.Find(l.Join.Edges, func(e Edge) bool { return e.Input == l.Driving })
	return e
}

// IsIndex reports whether the stage is the Index of a lookup.
func (s *Stage) IsIndex() bool { return s.Helps != nil && s.Helps.Index == s }

// addHelpers gives a lookup its stages.
func (p *Plan) addHelpers(l *KeyLookup) {
	add := func(e Edge, key []string, body Body) *Stage {
		e.To, e.Input = len(p.Stages)+len(p.helpers), 0
		s := NewStage(Stage{Plan: p, Name: l.Join.Name, Number: e.To, Inputs: []Input{{Staged: true}}, Key: key, Body: body, Wiring: Wiring{Edges: []Edge{e}},
			Start: l.Join.Start, Inherits: l.Join.Inherits, Window: l.Join.Window, Trigger: l.Join.Trigger, EachChange: l.Join.EachChange,
			Properties: l.Join.Properties, Helps: l, original: l.Join})
		p.helpers = append(p.helpers, s)
		return s
	}
	number := len(p.AllEdges()) + 1
	l.Index = add(l.DrivingEdge(), nil, &Windows{Window: l.Join.Window, Aggregates: []Aggregate{{Name: "rows", Op: crdt.OpRecords}}})
	l.Index.madeOf, l.Index.awaits = []*Stage{l.Index, l.Join}, l.Join.edgeNumbers()
	l.Copies = add(Edge{Number: number, From: l.Index.Number}, []string{RowMember}, &Select{Window: l.Join.Window, Kept: make([][]*expr.Program, 1)})
}

// withHelpers returns the job's own edges as shards have them, followed by those into Copies.
func (p *Plan) withHelpers(edges []Edge) []Edge {
	for _, s := range p.helpers {
		if e := s.Edges[0]; s.IsIndex() {
			edges[e.Number-1] = e
		} else {
			edges = append(edges, e)
		}
	}
	return edges
}

// Detours reports whether an edge concerns a lookup in such a way that its stages' keys don't tell where its rows go, or in which order.
func (p *Plan) Detours(e Edge) bool {
	return p.StageAt(e.From).Virtual != nil || p.StageAt(e.To).Helps != nil
}

// Turn returns the place of a stage in an order in which each follows all whose feeders it awaits. It is less than Turns.
func (p *Plan) Turn(s *Stage) int {
	turn := s.Original().Number
	for _, helper := range p.helpers {
		if helper.IsIndex() && helper != s && helper.original.Number <= s.Original().Number {
			turn++
		}
	}
	return turn
}

// Turns returns the number of places in that order.
func (p *Plan) Turns() int { return len(p.Stages) + lists.Count(p.helpers, (*Stage).IsIndex) }

// The key of a slot of an Index begins with one of these values.
var (
	entryTag        = crdt.Bool(false).AppendKey(nil)
	subscriptionTag = crdt.Bool(true).AppendKey(nil)
)

const (
	// maxIndexed bounds the bytes of a foreign key in an entry. A longer one is hashed.
	maxIndexed = 64
	// MaxDrivingKey bounds the key of a driving row, which must fit behind that.
	MaxDrivingKey = keyspace.MaxUserKey - 2*maxIndexed
)

// AppendEntryPrefix appends the values that the keys of a foreign key's entries begin with. The driving row's key follows, and then the part.
func AppendEntryPrefix(b, foreignKey []byte) []byte {
	b = append(b, entryTag...)
	if len(foreignKey) > maxIndexed {
		return record.Close(record.AppendHash(record.Open(b), foreignKey))
	}
	return append(b, foreignKey...)
}

// IsEntry reports whether a slot of an Index is an entry. No two rows give the same one.
func IsEntry(slot crdt.Slot) bool { return bytes.HasPrefix(slot.Key, entryTag) }

// AppendSubscription appends the key of a subscription without its part, which is the shard that has subscribed.
func AppendSubscription(b, foreignKey []byte) []byte {
	return append(append(b, subscriptionTag...), foreignKey...)
}

// CutSubscription splits the key of a slot of an Index. ok is false unless it is a subscription's.
func CutSubscription(slotKey []byte) (foreignKey []byte, from keyspace.ShardID, ok bool) {
	key, from, _ := keyspace.CutPart(slotKey)
	foreignKey, ok = bytes.CutPrefix(key, subscriptionTag)
	return foreignKey, from, ok
}

// AppendCopyKey appends the key of a slot of Copies, given the shard of the partner.
func AppendCopyKey(b, foreignKey []byte, home keyspace.ShardID) []byte {
	return keyspace.AppendPart(record.AppendName(append(b, foreignKey...), nil), home)
}

// Belongs reports whether a fed slot of the stage may lie on a shard. That counts within a range of so many, as the slot's part does.
func (s *Stage) Belongs(keys Keys, slotKey []byte, on keyspace.ShardID, shards int) bool {
	if s.Helps == nil {
		return keyspace.ShardOf(keys.ShardKey(slotKey), shards) == on
	}
	key, from, _ := keyspace.CutPart(slotKey)
	if !s.IsIndex() {
		foreignKey, _ := record.Cut(key)
		return keyspace.ShardOf(foreignKey, shards) == from
	}
	if foreignKey, _, subscribes := CutSubscription(slotKey); subscribes {
		return keyspace.ShardOf(foreignKey, shards) == on
	}
	return bytes.HasPrefix(key, entryTag) && from == on
}

// AllStages returns the job's stages, previews and helpers, by number.
func (p *Plan) AllStages() []*Stage { return slices.Concat(p.Stages, p.previews, p.helpers) }

// CountAllStages returns the length of AllStages.
func (p *Plan) CountAllStages() int { return len(p.Stages) + len(p.previews) + len(p.helpers) }

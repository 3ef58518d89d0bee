// Package seals is what a shard holds of sealed logs: the seals that the catalog has told it, and its promises to take no more of a
// log until that log's seal is agreed. It is pure.
package seals

import (
	"maps"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// State is immutable. The zero State knows of no seal.
type State struct {
	at     crdt.GenerationID // the catalog's last entry about a seal
	of     map[crdt.Source]*catalog.Seal
	frozen map[crdt.Source]bool // logs of which nothing is taken until their seal is told
}

func toldKey() []byte { return keyspace.MetaKey([]byte{'s'}) }

func frozenPrefix() []byte { return keyspace.MetaKey([]byte{'x'}) }

func frozenKey(log crdt.Source) []byte { return crdt.AppendSource(frozenPrefix(), log) }

// Load reads a state from a shard's small values.
func Load(scan func(prefix []byte, each func(name, value *catalog.Reader))) *State {
	var told Tell
	scan(toldKey(), func(_, value *catalog.Reader) {
		value.RecordVersion()
		told.ReadBody(value)
	})
	s := told.state()
	scan(frozenPrefix(), func(name, value *catalog.Reader) {
		value.RecordVersion()
		s.frozen[name.Source()] = true
	})
	return s
}

// Before reports whether the catalog's entry at is later than all that the shard was told.
func (s *State) Before(at crdt.GenerationID) bool { return catalog.Earlier(s.at, at) }

// Sealed reports whether the shard was told the seal of a log.
func (s *State) Sealed(log crdt.Source) bool { return s.of[log] != nil }

// Frozen reports whether the shard accepts no more of a log.
func (s *State) Frozen(log crdt.Source) bool { return s.frozen[log] || s.Sealed(log) }

// Any reports whether the shard was told of a seal.
func (s *State) Any() bool { return len(s.of) > 0 }

// AwaitsSeal reports whether the shard waits for the seal of a log. It refuses the log's records until then, and may take them after.
func (s *State) AwaitsSeal() bool { return len(s.frozen) > 0 }

// EndKnown reports whether the shard knows where a source's log is sealed. The copy that is further then replaces any other,
// without proof that they share a history, since the log may be unreadable.
func (s *State) EndKnown(source crdt.Source) bool {
	return s.Sealed(catalog.LogOf(source))
}

// Outranks reports whether an origin's state at the points to replaces the shard's own state at the points own, although it
// may lack some of that state. It does if it has more of the first sealed log in which they differ. Nobody can read that
// log any more, so the local state would never get there; what the other lacks of logs that are not sealed is read again.
// Points that the shard has reported for a proposed seal stay until it is told the seal.
func (s *State) Outranks(to, own crdt.Frontier) bool {
	if s.AwaitsSeal() {
		return false
	}
	both := maps.Clone(to)
	maps.Copy(both, own)
	for _, src := range both.Sources() {
		if p, q := to[src].Offset, own[src].Offset; p != q && s.EndKnown(src) {
			return p > q
		}
	}
	return false
}

// Bars reports whether a source may not go from an offset to a point. If no region that agreed on the seal had heard of the source, the
// source ends where it began.
func (s *State) Bars(id crdt.GenerationID, source crdt.Source, from int64, to crdt.Point) bool {
	log := catalog.LogOf(source)
	if seal := s.of[log]; seal != nil {
		if end, ok := seal.End(id, source); ok {
			return to.Offset > end.Offset
		}
		return to.Last != crdt.Hash{}
	}
	return s.frozen[log] && to.Offset > from
}

// HasRecordsLeft reports whether a source that stands at an offset has records left before the seal of its log.
func (s *State) HasRecordsLeft(id crdt.GenerationID, source crdt.Source, offset int64) bool {
	seal := s.of[catalog.LogOf(source)]
	if seal == nil {
		return false
	}
	end, ok := seal.End(id, source)
	return ok && offset < end.Offset
}

// Bequeaths reports whether a log was sealed without a generation's source, and another generation has it up to an offset.
func (s *State) Bequeaths(id crdt.GenerationID, source crdt.Source, offset int64) bool {
	seal := s.of[catalog.LogOf(source)]
	if seal == nil {
		return false
	}
	_, named := seal.End(id, source)
	return !named && offset <= seal.Top()
}

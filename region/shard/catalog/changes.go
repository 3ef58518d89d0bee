package catalog

import "github.com/watershed-db/watershed/crdt/wire"

// changesVersion is the first byte of a Lineage that switches by offset or inherits state. Those fields follow those of historyVersion.
const changesVersion = 3

// hasChanges reports whether a field of changesVersion is set.
func (l Lineage) hasChanges() bool { return l.hasOffsetSwitches() || len(l.Inheritances) > 0 }

func (l Lineage) appendChanges(b []byte) []byte {
	return wire.AppendList(l.appendOffsetSwitches(b), l.Inheritances, Inheritance.appendTo)
}

func (r *Reader) changes(l *Lineage) {
	r.offsetSwitches(l)
	l.Inheritances = wire.List(&r.Reader, MaxGenerations+1, r.inheritance, nil)
}

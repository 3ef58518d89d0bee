package registry

// changesVersion is the first byte of a Lineage that needs format.Cutovers. The fields of that format follow those of historyVersion.
const changesVersion = 3

// hasChanges reports whether a field of changesVersion is set.
func (l Lineage) hasChanges() bool {
	return l.hasOffsetSwitches()
}

func (l Lineage) appendChanges(b []byte) []byte {
	b = l.appendOffsetSwitches(b)
	return b
}

func (r *Reader) changes(l *Lineage) {
	r.offsetSwitches(l)
}

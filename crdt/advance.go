package crdt

// Slot locates a contribution within one copy of one origin of a generation. An origin is the region whose logs the sources
// read; a shard stores each origin's contributions separately. Slots are ordered by time, key, class.
type Slot struct {
	// Time is the horizon at which the slot is dropped: a window's end, the end of the last window that a slice serves, or
	// a session cell's end + gap. It is MaxTime for the global window.
	Time int64
	// Class k of a slice: its records were late for the first k of its windows. 0 elsewhere.
	Class uint16
	// Key is the user key: its values by Value.AppendKey, in declared order.
	Key []byte
}

// Delta is what an Advance adds to one slot.
type Delta struct {
	Slot Slot
	Cell []byte // an encoded Cell
}

// Range moves one source of an Advance.
type Range struct {
	Source Source
	From   Mark
	To     Point
}

// Advance moves sources of one origin to later points and adds what the records in between contribute to one shard. It is
// applied whole or not at all. Ranges are in CompareSources order, Deltas in slot order, each slot once.
type Advance struct {
	Generation GenerationID
	Origin     RegionID
	Ranges     []Range
	Deltas     []Delta
	// Expiry may be nil. It is not part of the encoding, and stays in the region whose worker made the Advance.
	Expiry *Expiry
	// Arrived is 0, or when the worker read the first record that the Advance has news of, in Unix ms. Like Expiry it stays in the
	// region. Only a metric depends on it.
	Arrived int64
}

// Expiry says which of an Advance's records its worker found expired.
type Expiry struct {
	Horizon int64    // those in slots up to this time
	Records []uint64 // how many, by range; empty for none
}

// Install replaces one origin of a shard with the staged copy, which is at or above all points of the current one.
type Install struct {
	Generation GenerationID
	Origin     RegionID
	Copy       uint32
	To         Frontier // all sources of the origin
	Horizon    int64    // the sender's; the receiver takes the greater
}

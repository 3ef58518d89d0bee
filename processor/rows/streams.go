package rows

import "github.com/watershed-db/watershed/crdt"

// MergeStreams returns one stream in slot order over several, as the rows of a job need it over the origins of a shard.
// It keeps the streams and closes none of them.
func MergeStreams(streams ...Stream) Stream {
	if len(streams) == 1 {
		return streams[0]
	}
	return &merged{streams: streams, last: -1}
}

// merged looks at every stream for each step: there are as many as a deployment has regions.
type merged struct {
	streams []Stream
	live    []bool
	last    int // whose slot is the current one; -1 before the first
	err     error
}

// Next implements Stream.
func (m *merged) Next() bool {
	if m.err != nil {
		return false
	}
	if m.live == nil {
		m.live = make([]bool, len(m.streams))
		for i := range m.streams {
			m.advance(i)
		}
	} else if m.last >= 0 {
		m.advance(m.last)
	}
	m.last = -1
	if m.err != nil {
		return false
	}
	for i, s := range m.streams {
		if m.live[i] && (m.last < 0 || compareSlots(s.Slot(), m.streams[m.last].Slot()) < 0) {
			m.last = i
		}
	}
	return m.last >= 0
}

func (m *merged) advance(i int) {
	m.live[i] = m.streams[i].Next()
	if err := m.streams[i].Err(); err != nil && m.err == nil {
		m.err = err
	}
}

// Slot implements Stream.
func (m *merged) Slot() crdt.Slot { return m.streams[m.last].Slot() }

// Cell implements Stream.
func (m *merged) Cell() []byte { return m.streams[m.last].Cell() }

// Err implements Stream.
func (m *merged) Err() error { return m.err }

// skipper is a Stream that can jump over slots without reading them. keyspace.Iter is one.
type skipper interface {
	// SkipTo leaves out the slots before s, which lies after the current one.
	SkipTo(s crdt.Slot)
}

// skipTo tells a stream that the slots before one are not needed. They may come all the same.
func skipTo(s Stream, slot crdt.Slot) {
	if s, ok := s.(skipper); ok {
		s.SkipTo(slot)
	}
}

// SkipTo implements skipper.
func (m *merged) SkipTo(slot crdt.Slot) {
	for i, s := range m.streams {
		if !m.live[i] || compareSlots(s.Slot(), slot) >= 0 {
			continue
		}
		skipTo(s, slot)
		if i != m.last {
			m.advance(i)
		}
	}
}

// omitter is a Stream that can leave out a range of keys, with the deleted slots in it. keyspace.Iter is one.
type omitter interface {
	// Omit leaves out the slots of a time from one key up to before another. It does not keep the keys.
	Omit(time int64, from, to []byte)
}

// omit tells a stream that some later slots are not needed. They may come all the same.
func omit(s Stream, time int64, from, to []byte) {
	if s, ok := s.(omitter); ok {
		s.Omit(time, from, to)
	}
}

// Omit implements omitter.
func (m *merged) Omit(time int64, from, to []byte) {
	for _, s := range m.streams {
		omit(s, time, from, to)
	}
}

package rows

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// Event is a row's place among events: the time and the offset of its record, and then those of that record's partner in a join.
type Event [4]int64

// EventSize is the length of an encoded Event.
const EventSize = 8 * len(Event{})

// AppendTo appends bytes that sort as events do.
func (e Event) AppendTo(b []byte) []byte {
	for _, n := range e {
		b = binary.BigEndian.AppendUint64(b, uint64(n)^(1<<63))
	}
	return b
}

// ReadEvent returns the Event that some bytes begin with, or the zero one if they are too few.
func ReadEvent(b []byte) (e Event) {
	if len(b) >= EventSize {
		for i := range e {
			e[i] = int64(binary.BigEndian.Uint64(b[8*i:]) ^ (1 << 63))
		}
	}
	return e
}

// eventAt returns the event that a place in one of the stage's cells stands for. In a later stage it begins the source's topic.
func (m *Maker) eventAt(at crdt.Order) Event {
	if m.Slots.Parts {
		return ReadEvent([]byte(at.Source.Topic))
	}
	return Event{at.Time, at.Offset}
}

// Stamp is the time and the offset of a record.
type Stamp struct{ Time, Offset int64 }

// stampOf returns that of the record or version in a cell of a first stage.
func stampOf(c *record.Cell) Stamp {
	if c.IsVersion() {
		return Stamp{c.Since, ^c.Offset >> 1}
	}
	return Stamp{c.Time, c.Offset}
}

// eventsOf returns the events of the records that a cell's first aggregate has picked.
func (k *walk) eventsOf(cell *crdt.Cell) []Event {
	k.picked = cell.AppendPicked(k.picked[:0], 0)
	k.events = k.events[:0]
	for _, at := range k.picked {
		k.events = append(k.events, k.eventAt(at))
	}
	return k.events
}

// tellEvent gives a selected row the event of its cell.
func (b *selection) tellEvent(c *record.Cell) error {
	own := stampOf(c)
	source, err := crdt.DecodeSource(c.Source)
	b.event[0] = b.eventAt(crdt.Order{Time: own.Time, Offset: own.Offset, Source: &source})
	b.row.Events = b.event[:]
	return err
}

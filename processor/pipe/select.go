package pipe

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

const (
	// selectedBytes is the size of the values that a select passes on at once. They are still in the processor's cache then.
	selectedBytes = 64 << 10
	// maxFlatRecord bounds one value. A select may repeat a large field hundreds of times.
	maxFlatRecord = 16 << 20
)

// selected is Make for a pipe with a select. It uses the memory of its messages again after each send.
func (m *Maker) selected(at crdt.Point, records []log.Record, send func([]log.Message) error) (crdt.Point, error) {
	m.out, m.values = m.out[:0], m.values[:0]
	invalid, why := -1, error(nil)
	for i := range records {
		r := &records[i]
		m.hasher.Load(r.Offset, r.Timestamp, r.Key, r.Value, r.Headers)
		outcome, err := m.add(r)
		m.stats.TakeFiltered(r, m.filter.Result(err))
		if err != nil {
			invalid, why = i, err
			m.out = m.appendInvalid(m.out, r, why.Error())
		}
		var hash crdt.Hash
		m.hasher.Sum(&hash)
		at.Step(r.Offset, hash, at.Watermark, outcome)
		if len(m.values) < selectedBytes && i < len(records)-1 || len(m.out) == 0 {
			continue
		}
		if err := send(m.out); err != nil {
			return at, err
		}
		clear(m.out) // they refer to the poll's memory
		m.out, m.values = m.out[:0], m.values[:0]
	}
	if cap(m.values) > 4*selectedBytes {
		m.values = nil
	}
	if invalid >= 0 && m.Invalid != nil {
		m.Invalid(records[invalid].Offset, why)
	}
	return at, nil
}

// add makes a record's message, if it passes where. An error says why it is invalid.
func (m *Maker) add(r *log.Record) (crdt.Outcome, error) {
	switch row, err := m.filter.Pass(r); {
	case err != nil:
		return crdt.Invalid, err
	case row == nil:
		return crdt.Filtered, nil
	}
	b, start := append(m.values, '{'), len(m.values)
	for i, p := range m.job.Pipe.Select {
		v, err := m.filter.Value(p, &m.job.Pipe.Gives[i])
		if err != nil {
			return crdt.Invalid, err
		}
		if b = append(v.AppendJSON(append(b, m.gives[i]...)), ','); len(b)-start > maxFlatRecord {
			return crdt.Invalid, fmt.Errorf("the values selected from the record exceed the limit of %d MiB for one output record: select fewer or smaller fields", maxFlatRecord>>20)
		}
	}
	b[len(b)-1], m.values = '}', b
	m.out = append(m.out, log.Message{Topic: m.job.Pipe.To, Partition: m.source.Partition, Timestamp: timestampOf(r), Key: r.Key,
		Value: b[start:], Headers: m.headersOf(r)})
	return crdt.Counted, nil
}

package fold

import (
	"strconv"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
)

// Message returns the refusal of a key's event or timer as a dead letter without a topic. The event's record is not stored, so the
// value has the fields that the fold takes of it.
func (r Refusal) Message(j *plan.Plan, key []byte) (m log.Message, err error) {
	keyValues, err := j.Last().DecodeKey(key)
	if err != nil {
		return m, err
	}
	m.Key = appendObject(nil, j.Last().Key, keyValues)
	header := func(name, value string) { m.Headers = append(m.Headers, crdt.Header{Key: name, Value: []byte(value)}) }
	header("reason", "invalid: "+r.Reason)
	if r.Event == nil {
		header("timer", r.Timer)
		m.Value = []byte("{}")
		return m, nil
	}
	header("source", r.Event.Source.String())
	header("offset", strconv.FormatInt(r.Event.Offset, 10))
	header("event_time", time.UnixMilli(r.Event.Time).UTC().Format(time.RFC3339Nano))
	names, values := make([]string, len(j.Fold.Takes)), make([]crdt.Value, len(j.Fold.Takes))
	for i, taken := range j.Fold.Takes {
		names[i] = taken.Name
	}
	err = j.Fold.Values(r.Event, values)
	m.Value = appendObject(nil, names, values)
	return m, err
}

func appendObject(b []byte, names []string, values []crdt.Value) []byte {
	b = append(b, '{')
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = values[i].AppendJSON(append(crdt.Text(name).AppendJSON(b), ':'))
	}
	return append(b, '}')
}

// Package pipe writes what a user's function or a select makes of the records of one source to a topic, each record's rows once. A Maker, which is
// pure, turns records and answers into messages. A Writer commits them together with the point that they lead to.
package pipe

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/internal/fieldstats"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/sheet"
)

const (
	// maxReason bounds the bytes of the reason why a record is invalid.
	maxReason = 400
	// partBytes is the approximate size of the rows that Make passes on at once, and that Kafka's client sends at once.
	// headerBytes is a row's overhead for each header of its record.
	partBytes, headerBytes = 512 << 10, 40
)

// Maker makes the messages of one source of a pipe. It is not safe for concurrent use.
type Maker struct {
	// Passed holds the offsets of records that crash the processor, with the reason why each is invalid. They are not sent
	// to the function.
	Passed map[int64]string
	// Invalid, if set, is called with the last invalid record of each poll that has one.
	Invalid func(offset int64, why error)

	job    *plan.Plan
	input  *plan.Input
	source crdt.Source
	filter *evaluator.Filter
	stats  *fieldstats.Stats
	hasher crdt.Hasher
	takes  []sheet.Field
	gives  [][]byte // the name of each field that the function or the select gives, as JSON and with its colon

	from, to []byte // the addresses of the pipe's topics; nil unless it forwards duplicates

	// A select's messages that were not sent yet, and their values.
	out    []log.Message
	values []byte
}

// Poll is a Maker's view of some decoded records. It shares their bytes.
type Poll struct {
	records   []log.Record
	decisions []decision   // by record
	asked     *sheet.Sheet // what the function takes
	numbers   []int        // by row of asked: the record
}

// decision is a record's outcome before the function is called. It is Counted if the function decides.
type decision struct {
	outcome crdt.Outcome
	why     error  // it is invalid
	kept    []byte // members of a JSON object
}

// NewMaker returns the Maker of a source.
func NewMaker(j *plan.Plan, source crdt.Source) (*Maker, error) {
	if j.Pipe.Copies {
		return &Maker{job: j, source: source}, nil
	}
	in := &j.Sources()[0]
	filter, err := evaluator.NewFilter(in, source)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", in.Topic, err)
	}
	m := &Maker{job: j, input: in, source: source, filter: filter, stats: fieldstats.New(in, nil)}
	if j.Pipe.Select != nil {
		m.gives = lists.Map(j.Pipe.Gives, func(g plan.RowColumn) []byte { return appendName(nil, g.Name) })
		return m, nil
	}
	m.takes, _ = processor.SheetFields(in.Process)
	m.gives = lists.Map(in.Process.Gives, func(g plan.Column) []byte { return appendName(nil, g.Name) })
	return m, nil
}

// FieldStats returns what the Maker has noticed about the fields of its records. A copy reads none, and has none.
func (m *Maker) FieldStats() *fieldstats.Stats { return m.stats }

// Calls reports whether the pipe has a function.
func (m *Maker) Calls() bool { return m.job.Sources()[0].Process != nil }

// ID returns the id of a source's record: region/topic/incarnation/partition/offset. It is the same whenever the record is read.
func ID(s crdt.Source, offset int64) string {
	return fmt.Sprintf("%s/%s/%d/%d/%d", s.Region, s.Topic, s.Incarnation, s.Partition, offset)
}

// Look decodes the source's next records, and gathers the function's arguments.
func (m *Maker) Look(records []log.Record) *Poll {
	if !m.Calls() {
		return &Poll{records: records, asked: new(sheet.Sheet)}
	}
	p := &Poll{records: records, decisions: make([]decision, len(records)), asked: sheet.NewFor(m.takes, len(records))}
	takes := make([]crdt.Value, len(m.takes))
	for i := range records {
		f := &p.decisions[i]
		var err error
		f.outcome, f.kept, err = m.look(&records[i], takes)
		m.stats.TakeFiltered(&records[i], m.filter.Result(err))
		if err != nil {
			f.outcome, f.why = crdt.Invalid, err
		}
		if why, ok := m.Passed[records[i].Offset]; ok {
			f.outcome, f.why = crdt.Invalid, errors.New(why)
		}
		if f.outcome == crdt.Counted {
			p.asked.Append(takes)
			p.numbers = append(p.numbers, i)
		}
	}
	return p
}

// look fills takes with the arguments of a record that will be sent to the function. An error says why the record is
// invalid.
func (m *Maker) look(r *log.Record, takes []crdt.Value) (_ crdt.Outcome, kept []byte, err error) {
	row, err := m.filter.Pass(r)
	if err != nil {
		return 0, nil, err
	}
	if row == nil {
		return crdt.Filtered, nil, nil
	}
	for i, t := range m.input.Process.Takes {
		if t.IsID() {
			takes[i] = crdt.Text(ID(m.source, r.Offset))
			continue
		}
		v, err := t.Program.Eval(row.Values)
		if err != nil {
			return 0, nil, err
		}
		takes[i] = v.Clone()
	}
	if m.input.Format == recordformat.JSON {
		kept, err = appendCopied(nil, m.job.Pipe.Keep, r.Value)
	} else {
		kept, err = appendDecoded(nil, m.job.Pipe.Keep, row)
	}
	return crdt.Counted, kept, err
}

// Asked returns the function's input, or nil if there is none.
func (p *Poll) Asked() *sheet.Sheet {
	if p.asked.Rows == 0 {
		return nil
	}
	return p.asked
}

// Offset returns the offset of the record behind a row of Asked.
func (p *Poll) Offset(row int) int64 { return p.records[p.numbers[row]].Offset }

// Make makes the messages for a poll that follows the point at, and returns the point after it. answer is the function's
// answer to Asked, nil if nothing was asked. It hands the messages to send in parts, since each row repeats its record's
// kept fields, and returns send's first error. They share bytes with the records, and send must not keep them.
func (m *Maker) Make(at crdt.Point, p *Poll, answer *sheet.Answer, send func([]log.Message) error) (crdt.Point, error) {
	if m.job.Pipe.Copies {
		return m.copy(at, p.records, send)
	}
	if !m.Calls() {
		return m.selected(at, p.records, send)
	}
	var out []log.Message
	asked, size := 0, 0
	invalid, why := -1, error(nil)
	for i := range p.records {
		r, f := &p.records[i], p.decisions[i]
		if f.outcome == crdt.Counted {
			from, to := answer.Rows(asked)
			if refusal := answer.Refused(asked); refusal != "" {
				f.outcome, f.why, to = crdt.Invalid, errors.New(refusal), from
			} else if from == to {
				f.outcome = crdt.Filtered
			}
			for row := from; row < to; row++ {
				out = append(out, m.message(r, m.job.Pipe.To, m.source.Partition, m.value(f.kept, answer, row), "row", strconv.Itoa(row-from)))
				if size += len(out[len(out)-1].Value) + headerBytes*len(r.Headers); size >= partBytes {
					if err := send(out); err != nil {
						return at, err
					}
					out, size = nil, 0
				}
			}
			asked++
		}
		if f.outcome == crdt.Invalid {
			out, invalid, why = m.appendInvalid(out, r, f.why.Error()), i, f.why
		}
		at.Step(r.Offset, r.Hash(&m.hasher), at.Watermark, f.outcome)
	}
	if invalid >= 0 && m.Invalid != nil {
		m.Invalid(p.records[invalid].Offset, why)
	}
	if len(out) == 0 {
		return at, nil
	}
	return at, send(out)
}

// value returns a row as JSON: its record's kept fields, then the function's output.
func (m *Maker) value(kept []byte, answer *sheet.Answer, row int) []byte {
	b := append(append(make([]byte, 0, len(kept)+32*len(m.gives)), '{'), kept...)
	for i, name := range m.gives {
		b = append(answer.Value(row, i).AppendJSON(append(b, name...)), ',')
	}
	b[len(b)-1] = '}'
	return b
}

// appendInvalid appends the message that sets an invalid record aside.
func (m *Maker) appendInvalid(out []log.Message, r *log.Record, reason string) []log.Message {
	aside := m.message(r, m.job.SideOutputs.Invalid, log.AnyPartition, r.Value, "reason", "invalid: "+reason[:min(len(reason), maxReason)])
	switch {
	case aside.Topic != "":
		return append(out, aside)
	case deadletter.Has(m.job.Name, m.source.Topic, r):
		return out
	}
	return append(out, deadletter.Of(m.job.Name, aside))
}

// message returns a message with the key, timestamp and headers of a record, and three more headers: source, offset and the one given.
func (m *Maker) message(r *log.Record, topic string, partition int32, value []byte, header, text string) log.Message {
	return log.Message{Topic: topic, Partition: partition, Timestamp: timestampOf(r), Key: r.Key, Value: value, Headers: append(slices.Clip(m.headersOf(r)),
		crdt.Header{Key: "source", Value: []byte(m.source.String())},
		crdt.Header{Key: "offset", Value: strconv.AppendInt(nil, r.Offset, 10)},
		crdt.Header{Key: header, Value: []byte(text)})}
}

// ForwardDuplicates makes the results of a duplicate row duplicates too, if the pipe also runs in the row's home region.
func (m *Maker) ForwardDuplicates(deployment string) {
	if len(m.job.Scope.Regions) == 0 {
		m.from = rowheader.Address(deployment, m.source.Region, m.source.Topic)
		m.to = rowheader.Address(deployment, m.source.Region, m.job.Pipe.To)
	}
}

// headersOf returns the headers that a record passes on to its messages.
func (m *Maker) headersOf(r *log.Record) []crdt.Header {
	if m.from == nil {
		return r.Headers
	}
	return rowheader.Forward(r.Headers, m.from, m.to)
}

// timestampOf returns the Timestamp of a record's messages.
func timestampOf(r *log.Record) int64 {
	if r.Timestamp == log.NoTimestamp {
		return 0
	}
	return r.Timestamp
}

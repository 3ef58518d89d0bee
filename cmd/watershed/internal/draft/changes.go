package draft

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
)

// changes is a sample of Debezium's envelopes.
type changes struct {
	*Sample
	envelope, row *Sample // their fields, by the names that a job has for them
}

// changes recognises Debezium's envelope, also within Kafka Connect's payload.
func (s *Sample) changes() (changes, bool) {
	isOp := func(v crdt.Value) bool {
		return v.IsNull() || (v.Kind() == crdt.KindText && slices.Contains([]string{"c", "r", "u", "d", "t", "m"}, v.Text()))
	}
	for _, envelope := range []*Sample{s, s.within("payload")} {
		op, row := envelope.field("op"), envelope.within("after")
		if s.csv == nil && op != nil && lists.All(op.values, isOp) && row.fields != nil {
			return changes{s, envelope, row}, true
		}
	}
	return changes{}, false
}

// within returns the sample of one member of the records.
func (s *Sample) within(member string) *Sample {
	inner := *s
	inner.fields = nil
	for _, f := range s.fields {
		if len(f.path) > 1 && f.path[0] == member && usable(f.path[1]) {
			moved := *f
			moved.path = f.path[1:]
			inner.fields = append(inner.fields, &moved)
		}
	}
	return &inner
}

// field returns the field of a name, in any case, or nil.
func (s *Sample) field(name string) *field {
	f, _ := lists.Find(s.fields, func(f *field) bool { return strings.EqualFold(f.name(), name) })
	return f
}

// primaryKey returns the columns that --key names, or else id. A wrong guess would merge rows.
func (c changes) primaryKey(names []string) (key []*field, err error) {
	if id := c.row.field("id"); names == nil && id != nil {
		return []*field{id}, nil
	}
	if names == nil {
		return nil, fmt.Errorf("the records are Debezium change events, and the table's primary key is unknown: name it with --key. The columns are %s", namesOf(c.row.fields))
	}
	for _, name := range names {
		f, err := c.row.find("--key", strings.TrimPrefix(strings.TrimPrefix(name, "payload."), "after."))
		if err != nil {
			return nil, err
		}
		key = append(key, f)
	}
	return key, nil
}

// draft returns a job that has the table's current rows.
func (c changes) draft(o Options) (*Job, error) {
	key, err := c.primaryKey(o.Key)
	if err != nil {
		return nil, err
	}
	w := &writer{Sample: c.Sample, Options: o}
	if o.Key == nil {
		w.note("the records are Debezium's changes, and %s is taken for the primary key: if it is not, give --key", scalar(key[0].name()))
	}
	if o.Time+o.Unit+o.Layout+o.Zone != "" {
		w.note("the flags for time are not needed: Debezium's changes count in the order in which they were made")
	}
	if o.SQL {
		w.tableInSQL(c, key)
	} else {
		w.table(c, key)
	}
	return &Job{[]byte(w.text.String()), w.notes}, nil
}

func (w *writer) table(c changes, key []*field) {
	w.head()
	w.format(reading{})
	w.line("")
	w.line("    # The records are Debezium's changes of a table: an update replaces its row, and a delete removes it.")
	w.line("    table: true")
	w.line("    envelope: debezium")
	w.line("    # The table's primary key.")
	w.line("    key: [%s]", strings.Join(lists.Map(key, func(f *field) string { return scalar(f.name()) }), ", "))
	w.line("")
	w.line("# What a row holds. `watershed query %s` reads the rows, and a later stage can sum or join them.", w.Name)
	w.line("select:")
	for _, m := range c.columns(key) {
		w.line("  %s: %s", scalar(m.name), scalar(m.expression))
	}
}

// columns returns what the job selects: the first columns outside the key, or the key if the table has no others.
func (c changes) columns(key []*field) []member {
	const most = 50
	others := lists.Filter(c.row.fields, func(f *field) bool { return !f.spoilt && !slices.Contains(key, f) })
	if others == nil {
		others = key
	}
	chosen := choice{key: lists.Map(key, profileOf)}
	for _, f := range others[:min(len(others), most)] {
		name, value := f.slug(), f.expression()
		if !identifier.MatchString(name) || job.IsRowMember(name) || slices.Contains(keywords, name) {
			name = "the_" + name
		}
		p := profileOf(f)
		if p.moneyPlaces() > 0 {
			value = c.number(p)
		}
		chosen.add(member{name: name, expression: value, of: p})
	}
	return chosen.aggregates
}

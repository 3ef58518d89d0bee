package sqljob

import (
	"cmp"
	"strconv"

	"github.com/watershed-db/watershed/processor/sql"
)

// traits has what the planner needs to know of how a topic is read. They begin as its options say. The planner changes them only through
// the methods below, which write the source's entry too. The rows of a stage have none.
type traits struct {
	topic    string
	format   string
	schema   string // the name of its file, or ""
	envelope string // "" without
	mistyped string // what becomes of a value of another type; "" for the default
	foreign  bool   // it is read as another engine would
	unique   bool   // the copies of a record count once
	delayed  bool   // it says how far its watermark stays behind
	explodes bool   // a list or a function makes several rows of a record, whose order only the engine's first and last know
	arrival  arrival
	times    timeForm
	fromKey  []string // the fields that come from the records' keys
}

// arrival says whether a source has processing time.
type arrival uint8

const (
	arrivalByDefault arrival = iota // the job's parser decides
	byArrival
	byTimestamp
)

// timeForm says how records write times. A member is "" unless an option sets it.
type timeForm struct{ unit, layout, zone string }

// isLocal reports whether times without an offset are in another zone than UTC.
func (f timeForm) isLocal() bool { return f.zone != "" && f.zone != "UTC" }

func traitsOf(c *sql.CreateSource) traits {
	text := func(path string) string { return textAt(c.Options, path) }
	has := func(name string) bool { return hasOption(c.Options, name) }
	t := traits{
		topic: cmp.Or(text("topic"), c.Name.Written), format: text("format"), schema: text("schema"),
		envelope: text("envelope"), mistyped: text("mistyped"), foreign: has("read_as"),
		unique: has("unique"), delayed: has("out_of_orderness"), explodes: has("explode") || has("process"),
		times: timeForm{unit: text("time.unit"), layout: text("time.layout"), zone: text("time.zone")},
	}
	for _, o := range optionsUnder(c.Options, "key_fields") {
		t.fromKey = append(t.fromKey, o.Path[len(o.Path)-1])
	}
	if text(processingTime) == "true" {
		t.arrival = byArrival
	} else if has(processingTime) {
		t.arrival = byTimestamp
	}
	return t
}

// readsRows reports whether the topic has the rows of another job.
func (t *traits) readsRows() bool { return t.envelope == "rows" || t.envelope == "regional-rows" }

// setArrival gives the source processing time, or takes it away.
func (s *source) setArrival(at sql.Node, a arrival) {
	s.arrival = a
	s.node.add(bare(at, processingTime, strconv.FormatBool(a == byArrival)))
}

// setDelay says how far the source's watermark stays behind.
func (s *source) setDelay(at sql.Node, delay string) {
	s.delayed = true
	s.node.add(text(at, "out_of_orderness", delay))
}

// setExplode has the source give a row for each element of a list. how is the entry that says which.
func (s *source) setExplode(how *node) {
	s.explodes, s.explosion = true, how
	s.node.add(how)
}

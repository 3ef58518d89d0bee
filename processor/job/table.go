package job

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// tableIdleAfter is the default idle_after of a table, in ms. With the usual one, each update would stop time for that long.
const tableIdleAfter = 1000

var plainEnvelopes = []string{plan.PlainEnvelope, plan.VersionedEnvelope}

// isPlainTable reports whether the members of a source have one of the plainEnvelopes.
func isPlainTable(m map[string]strict.Pair) bool {
	e := m["envelope"]
	return e.Given() && slices.Contains(plainEnvelopes, e.Value.Value)
}

// table reads whether a source is a table, and what only tables have. It follows unwrap, and gives m the default of time.
func (p *parser) table(n *yaml.Node, m map[string]strict.Pair, what string, in *plan.Input) {
	envelopes := p.sourceMap.Say("envelope: debezium") + ", upsert or rows"
	if p.job.Plan.Fold != nil {
		p.without(m, "the source of a fold", "a job with select", "table", "unique")
	}
	before := len(p.Errs)
	in.Table = p.flag(m["table"], what+".table")
	switch e := m["envelope"]; {
	case len(p.Errs) > before:
	case !in.Table && (in.Envelope >= plan.Upsert || isPlainTable(m)):
		p.Fail(e.Value, "table: true as well", "%s.envelope is %s, which only a table has", what, e.Value.Value)
	case in.Table && !e.Given():
		p.Fail(m["table"].Key, envelopes, "%s is a table, but has no envelope that defines the format of its changes", what)
	case in.Table && in.Envelope == plan.DebeziumWithDeletes:
		p.Fail(e.Value, envelopes+"; a table always reads deletes", "%s.envelope is %s", what, e.Value.Value)
	}
	in.CommitTimed = in.Table && in.Envelope == plan.Debezium && !m["time"].Given()
	in.ByCommit = in.CommitTimed
	if (in.Envelope >= plan.Upsert || isPlainTable(m) || in.CommitTimed) && !m["time"].Given() {
		m["time"] = strict.Pair{Key: n, Value: &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: "$timestamp", Line: n.Line, Column: n.Column}}
	}
	p.keyFormat(m, what, in)
	if !in.Table {
		if m["copy"].Given() {
			p.without(m, "a source with a copy", "the job's start, since the copy has other offsets than its topic", "startup")
		}
		p.copyOfTopic(n, m, what, in)
		return
	}
	in.IdleAfter = tableIdleAfter
	in.PartitionTimes = p.job.terms.stored.PartitionTimes
	in.MarksFailures = p.job.Plan.SQLNulls && !p.job.terms.beforeRaise()
	in.Unwraps = in.Envelope == plan.Upsert && in.Format == recordformat.JSON
	p.without(m, "a table", "a source without table: true; a table has one row for each key", "explode", "process", "unique")
	p.without(m, "a table", "none: a table is read from its first record, in the order of its log", "startup", "processing_time")
	p.copyOfTopic(n, m, what, in)
}

// copyOfTopic makes a source read the copy that it names, if any.
func (p *parser) copyOfTopic(n *yaml.Node, m map[string]strict.Pair, what string, in *plan.Input) {
	if c := m["copy"]; c.Given() {
		in.CopyOf, in.Topic = in.Topic, p.topic(n, map[string]strict.Pair{"topic": c}, what+".copy")
		if in.Topic != "" && in.Topic == in.CopyOf {
			p.Fail(c.Value, "a new topic, such as "+in.Topic+".copy", "%s.copy is the topic itself", what)
		}
	}
}

// rowsKey checks the key of another job's rows: every version of a row must have the same.
func (p *parser) rowsKey(n *yaml.Node, what string, s *scope, in *plan.Input) {
	for _, i := range in.FieldsOfKey() {
		name := strings.TrimPrefix(s.fields[i].Name, plan.TimePrefix)
		if !strings.HasPrefix(name, "key.") && name != plan.WindowStart && name != plan.WindowEnd {
			p.Fail(n, "members of the row's key, such as {zone: key.zone}, window_start or window_end; a later stage can have any key",
				"%s reads %s, which a retraction does not have", what, name)
			return
		}
	}
}

// keyFormat reads how the keys of an upsert table's records are written.
func (p *parser) keyFormat(m map[string]strict.Pair, what string, in *plan.Input) {
	if in.Envelope != plan.Upsert {
		upsert := p.sourceMap.Say("envelope: upsert")
		p.without(m, "a source without "+upsert, "key_format with "+upsert+" only", "key_format")
		return
	}
	if in.Reading.FromKey != nil { // keyFields has read it
		return
	}
	in.KeyFormat = in.Format
	if name := p.choice(m["key_format"], what+".key_format", "json", "avro", "protobuf"); name != "" {
		in.KeyFormat = recordformat.Format(slices.Index(formatNames, name))
	}
}

// unique reads the id by which a source's repeated records count once. It has the fields of the key: those after the function.
func (p *parser) unique(m strict.Pair, what string, s, after *scope, in *plan.Input) {
	if !m.Given() {
		return
	}
	if in.Time.Field >= 0 && in.Time.Field < len(s.fields) && s.fields[in.Time.Field].Own == plan.OwnTimestamp {
		p.Fail(m.Key, "a time that the record's value has", "%s needs equal times in all copies of a record, and each has a $timestamp of its own", what)
	}
	in.Unique = p.decision(m.Value, what, after, expr.Any|expr.List)
	if in.Unique == nil {
		return
	}
	in.Unique = expr.NullIfAnyIs(in.Unique)
	for _, f := range expr.Tree(in.Unique).Fields() {
		if field := after.fields[f.Slot]; field.Item {
			p.Fail(m.Value, "fields outside the array", "%s: %s belongs to an array element, but all elements of a record share one id", what, field.Name)
			return
		}
	}
}

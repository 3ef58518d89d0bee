package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// IsRecordPin reports whether a pin is one of how records are read, beside JSON and CSV.
//
// Deprecated: Pinned.Format says which format a pin needs.
func IsRecordPin(p Pinned) bool {
	return slices.Contains([]string{"format.avro", "format.protobuf", "record", "explode", "envelope"}, p.Name)
}

// formats returns the formats that a source may have.
func (v versions) formats() []string {
	return slices.DeleteFunc(slices.Clone(formatNames[1:]), func(name string) bool { return !v.has("format." + name) })
}

// members returns the members that a source may have besides those of the first versions.
func (v versions) members() (names []string) {
	if len(v.formats()) > 2 {
		names = []string{"schema", "message", "framing", "unframed"}
	} else if v.has(plan.FieldsPin) {
		names = []string{"framing"}
	}
	for _, name := range []string{"envelope", "explode"} {
		if v.has(name) {
			names = append(names, name)
		}
	}
	return names
}

// pinRecord turns on what the job's versions have for an input whose aggregates are read.
func (p *parser) pinRecord(in *plan.Input) {
	v, aggregates := p.job.versions, p.job.Aggregates[in.FirstAggregate:]
	in.CountsItems = v.of("explode") > 1 && countsOnly(in)
	in.Time.Integers = v.has("time_digits") && hasTimeInDigits(*in)
	in.FollowsSweeps = v.has("sweeps") && in.Envelope == plan.JobRows
	in.OrdersRows = v.has("row_order") && needsRowOrder(in, aggregates)
	in.Connect = v.has("connect") && (in.Format == recordformat.JSON || in.Encoding != nil && in.Encoding.JSON) &&
		(in.Envelope != plan.NoEnvelope || slices.ContainsFunc(in.Fields, func(f plan.Field) bool { return strings.HasPrefix(f.Name, "payload.") }))
	in.KeepsDecimals = in.Encoding != nil && v.of("format."+in.Format.String()) > 2 || in.Connect && v.of("connect") > 1
	in.DatabaseTypes = in.DatabaseTypes && mayBeOfDatabase(*in)
	in.KeepsMicros = v.has("function.timestamp_us") || v.has("function.micros") || v.has("function.fit_time")
	in.Undoes = plan.HasImages(in.Envelope) && in.Process == nil && slices.ContainsFunc(aggregates, func(a plan.Aggregate) bool {
		return a.Op.Spec().Additive && (readsChange(a.Arg) || readsChange(a.Where))
	})
}

// readsChange reports whether an expression, which may be nil, reads the row before a change or the kind of change.
func readsChange(p *expr.Program) bool {
	return p != nil && slices.ContainsFunc(expr.Tree(p).Fields(), func(f *expr.Node) bool {
		return len(f.Path) > 1 && f.Path[0]+"." == plan.EnvelopePrefix && (f.Path[1] == string(plan.Before) || f.Path[1] == plan.OpPath[0])
	})
}

// countsOnly reports whether the input has an array of whose elements nothing is read.
func countsOnly(in *plan.Input) bool {
	return in.Explode != "" && !slices.ContainsFunc(in.Fields, func(f plan.Field) bool { return f.Item })
}

// needsRowOrder reports whether a first or last of the input may get several rows of one record.
func needsRowOrder(in *plan.Input, aggregates []plan.Aggregate) bool {
	return (in.Explode != "" || in.Process != nil) && slices.ContainsFunc(aggregates, func(a plan.Aggregate) bool { return a.Op.Spec().Picks != aggregate.NoRecord })
}

// readsDigits reports whether the job has a source whose texts may be Debezium's decimals.
func (j *Job) readsDigits() bool {
	return j.versions.of("envelope") > 1 && slices.ContainsFunc(j.upstream(), func(s *Job) bool {
		return slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return plan.HasImages(in.Envelope) })
	})
}

// recordWarnings lists what may surprise about how the job reads its records.
func (j *Job) recordWarnings() (list []string) {
	for i := range j.Inputs {
		in := &j.Inputs[i]
		if in.Staged {
			continue
		}
		const newJob = "that needs a new job, and format 7 in every region (watershed upgrade)"
		if countsOnly(in) && !in.CountsItems {
			list = append(list, fmt.Sprintf("%s: every record is invalid, since no expression reads the elements of %s: to count them, %s",
				in.Label, in.Explode, newJob))
		}
		if in.Explode != "" && !in.OrdersRows && needsRowOrder(in, j.Aggregates[in.FirstAggregate:][:in.Aggregates]) {
			list = append(list, fmt.Sprintf("%s: first and last take the least and the greatest value among a record's elements: to go by their order, %s",
				in.Label, newJob))
		}
		for _, f := range in.Fields {
			if f.Own == 0 && ownOf(f.Name) != 0 && !j.versions.has("record") {
				list = append(list, fmt.Sprintf("%s: %s is only a field of the record's value: the record's own needs a new job, "+
					"and format 5 in every region (watershed upgrade)", in.Label, f.Name))
			}
		}
	}
	return list
}

// unwrap reads envelope and explode, before anything names a field.
func (p *parser) unwrap(m map[string]strict.Pair, what string, in *plan.Input, s *scope) {
	s.input, s.owns = in, p.job.versions.has("record")
	for _, name := range []string{"envelope", "explode"} {
		if m[name].Given() && in.Format == recordformat.CSV && !p.isComputed(m[name].Value) && !(name == "envelope" && p.isPlainTable(m)) {
			p.Fail(m[name].Key, name+" with "+p.sourceMap.Say("format: json")+", avro or protobuf only", "%s.%s is not supported for a csv source", what, name)
			return
		}
	}
	if e := m["envelope"]; p.isPlainTable(m) {
		in.VersionsByTime = e.Value.Value == plan.VersionedEnvelope
	} else if e.Given() {
		names := plan.EnvelopeNames[1:]
		if !p.job.versions.has("table") {
			names = plan.EnvelopeNames[1:plan.Upsert]
		}
		if p.job.versions.has(plan.RegionalRowsPin) {
			names = append(slices.Clip(names), regionalRows)
		}
		if p.job.versions.has(plan.PlainTablePin) {
			names = append(slices.Clip(names), plainEnvelopes...)
		}
		if p.job.versions.has(plan.OldRowsPin) {
			names = append(slices.Clip(names), plan.OldRowsEnvelope)
		}
		name, _ := p.Choice(e.Value, what+".envelope", names...)
		if name == plan.OldRowsEnvelope {
			name = plan.EnvelopeNames[plan.DebeziumWithDeletes]
			in.OldRows = true
		}
		if name == regionalRows {
			name = plan.EnvelopeNames[plan.JobRows]
			in.RegionalRows = true
		}
		in.Envelope = plan.Envelope(max(0, slices.Index(plan.EnvelopeNames, name)))
		in.SpelledTombstones = in.Format == recordformat.JSON && p.job.versions.of("envelope") > 1
		s.digits = plan.HasImages(in.Envelope) && p.job.versions.of("envelope") > 1
		if _, problem := typeOf(in, plan.Field{Name: plan.EnvelopePrefix + plan.OpPath[0]}); problem != "" && plan.HasImages(in.Envelope) {
			p.Fail(e.Value, "the schema of the whole envelope", "%s.envelope: %s", what, problem)
		}
	}
	e := m["explode"]
	if !e.Given() {
		return
	}
	if p.isComputed(e.Value) { // computedItems reads it, once the time is known
		in.Explode = plan.ItemField
		s.fields = append(s.fields, plan.Field{Name: plan.ItemField, Own: plan.OwnComputed, Item: true})
		return
	}
	const expected = "the name of a field that holds an array"
	name, ok := p.Text(e.Value, what+".explode", expected)
	if !ok {
		return
	}
	array := plan.Field{Name: name, Array: true}
	if slices.Contains(strings.Split(name, "."), "") || len(name) > expr.MaxFieldName || ownOf(name) != 0 {
		p.Fail(e.Value, expected, "%s.explode is %q", what, strict.Shorten(name))
		return
	}
	if _, problem := typeOf(in, array); problem != "" {
		p.Fail(e.Value, expected, "%s.explode: %s", what, problem)
	}
	if m["process"].Given() {
		p.Fail(e.Key, "explode or process", "%s has both explode and process: a function takes one row for each record", what)
	}
	in.Explode, s.fields = name, append(s.fields, array)
}

// ownType returns the type of one of the record's own fields, or what is wrong with it. ok is false for a field of the value.
func (s *scope) ownType(path []string) (t expr.Type, problem string, ok bool) {
	name := strings.Join(path, ".")
	own := ownOf(name)
	if _, column := s.columns[name]; !s.owns || own == 0 || column {
		return 0, "", false
	}
	if own == plan.OwnHeader && strings.HasPrefix(name, plan.HeaderPrefix+crdt.HeaderPrefix) {
		return 0, fmt.Sprintf("%s: headers that begin with %s differ between a log and its copies, so no job reads them", name, crdt.HeaderPrefix), true
	}
	return expr.Any, "", true
}

// describe returns the field of a name in a record.
func (s *scope) describe(name string, own bool) plan.Field {
	c := s.column(name)
	f := plan.Field{Name: name, Type: c.Type, Precision: c.Precision, Scale: c.Scale, Nested: c.Nested}
	if own {
		f.Own = ownOf(name)
	} else if name == allHeaders && c.Nested != nil {
		f.Own = plan.OwnHeaders
	} else if s.ofKey {
		f.OfKey = true
	} else if s.input != nil && s.input.Explode != "" {
		f.Item = strings.HasPrefix(name+".", s.input.Explode+".")
	}
	return f
}

var ownNames = map[string]plan.Own{"$timestamp": plan.OwnTimestamp, "$key": plan.OwnKey, "$partition": plan.OwnPartition, "$offset": plan.OwnOffset}

func ownOf(name string) plan.Own {
	if strings.HasPrefix(name, plan.HeaderPrefix) {
		return plan.OwnHeader
	}
	return ownNames[name]
}

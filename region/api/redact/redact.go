// Package redact removes from a response about a job whatever its caller's grants don't cover. It is pure. DESIGN.md lists the paths by
// which a value can reach a caller, and what guards each.
package redact

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Level is how much of a job a caller may see. Each level includes those before it.
type Level int

const (
	// Status is names, counts, offsets and times. A grant on the deployment gives it.
	Status Level = iota
	// Results adds the job's rows and its file. A grant on the job gives it.
	Results
	// Records is everything. It needs grants on the job and on all topics that it reads.
	Records
)

// Clearance says what one caller may see of one job.
type Clearance struct {
	Level Level
	// OnlyLogs says that the job calls no function and is no pipe. Its sources then wait only for their logs, whose errors quote no record.
	OnlyLogs bool
}

// visible lists, by message, the fields that never quote a file, a row or a record. Every other string and bytes field needs the level
// Records, unless Clearance.needs knows better. So a new field is withheld until somebody lists it. Numbers are always visible.
var visible = map[protoreflect.Name][]protoreflect.Name{
	"Job":               {"name", "generation", "state", "lineage", "regional", "outage", "progress", "teams"},
	"Dependency":        {"job", "state"},
	"Autoscale":         {"state", "reason"},
	"JobSource":         {"worker", "stopped", "stop_cause"},
	"SourcePoint":       {"region", "topic"}, // a record can be guessed from its hash
	"LeftOut":           {"outcome", "source"},
	"Stall":             {"kind", "region", "subject", "due"},
	"SinkRepair":        {"sink", "region", "state", "causes"},
	"ShardState":        {"region", "missing", "generation", "timeline", "stages", "cut"},
	"SegmentState":      {"generation"},
	"FoldState":         {"owner"},
	"JobStatus":         {"awaited", "stopped"},
	"JobOverview":       {"name", "state", "regional", "latencies"},
	"WatermarkHolder":   {"region", "source"},
	"Wait":              {"sink", "reason"},
	"AuditDifference":   {"generation", "origin", "source"},
	"AuditValue":        {"holder"},
	"AuditGap":          {"generation", "origin", "against"},
	"RepairResponse":    {"unchecked"},
	"SetRateResponse":   {"lineage", "missing", "warnings"},
	"ReplayResponse":    {"lineage", "generation", "missing"},
	"SwitchResponse":    {"lineage", "missing", "warnings"}, // after Quoted
	"RescaleResponse":   {"lineage"},
	"SkipResponse":      {"missing"},
	"DeleteJobResponse": {"missing"},
}

// needs returns the level that a field needs.
func (c Clearance) needs(message proto.Message, field protoreflect.Name) Level {
	if slices.Contains(visible[message.ProtoReflect().Descriptor().Name()], field) {
		return Status
	}
	whySourceWaits := false
	switch m := message.(type) {
	case *watershedv1.Job:
		if slices.Contains([]protoreflect.Name{"file", "sql", "source_map", "columns", "types", "dates", "documents", "additions", "reads", "read_by"}, field) {
			return Results
		}
	case *watershedv1.ReplayResponse:
		if slices.Contains([]protoreflect.Name{"warnings", "changes", "updates", "inputs"}, field) {
			return Results
		}
	case *watershedv1.JobSource:
		whySourceWaits = field == "waits"
	case *watershedv1.WatermarkHolder:
		whySourceWaits = field == "why"
	case *watershedv1.Stall:
		whySourceWaits = field == "cause" && m.GetKind() == "source"
	}
	if whySourceWaits && c.OnlyLogs {
		return Status
	}
	return Records
}

// Message returns a message about a job as the caller may see it. It does not change the one that it is given.
func Message[M proto.Message](c Clearance, m M) M {
	if c.Level == Records || !m.ProtoReflect().IsValid() {
		return m
	}
	m = proto.CloneOf(m)
	c.redact(m)
	return m
}

func (c Clearance) redact(message proto.Message) {
	switch m := message.(type) {
	case *watershedv1.Job:
		c.redactJob(m)
	case *watershedv1.SwitchResponse:
		m.Warnings = lists.Map(m.Warnings, Quoted)
		c.redactFields(m)
	case *watershedv1.ReplayResponse:
		m.Warnings = lists.Map(m.Warnings, Quoted)
		c.redactFields(m)
	case *watershedv1.AuditDifference:
		keyed := m.GetKey() != ""
		c.redactFields(m)
		if keyed {
			m.Key = `{"$withheld":true}` // clients parse it
		}
	default:
		c.redactFields(m)
	}
}

func (c Clearance) redactFields(message proto.Message) {
	m := message.ProtoReflect()
	for field, value := range m.Range {
		needs := c.needs(message, field.Name())
		switch {
		case c.Level >= needs:
		case field.IsMap(), field.Kind() == protoreflect.BytesKind:
			m.Clear(field)
		case field.Kind() == protoreflect.StringKind && field.IsList():
			redactList(value.List(), needs)
		case field.Kind() == protoreflect.StringKind:
			m.Set(field, protoreflect.ValueOfString(Text(value.String(), needs)))
		case field.Kind() == protoreflect.MessageKind && field.IsList():
			for i := range value.List().Len() {
				c.redact(value.List().Get(i).Message().Interface())
			}
		case field.Kind() == protoreflect.MessageKind:
			c.redact(value.Message().Interface())
		}
	}
	m.SetUnknown(nil) // from a node of a newer build
}

// redactList also drops the repeats that redacting makes.
func redactList(list protoreflect.List, needs Level) {
	texts := make([]string, list.Len())
	for i := range texts {
		texts[i] = Text(list.Get(i).String(), needs)
	}
	list.Truncate(0)
	for _, text := range slices.Compact(texts) {
		list.Append(protoreflect.ValueOfString(text))
	}
}

func (c Clearance) redactJob(j *watershedv1.Job) {
	warnings, doubts := c.warnings(j.GetWarnings(), j.GetWarningParts()), c.warnings(j.GetDoubts(), j.GetWarningParts())
	j.Warnings, j.Doubts, j.WarningParts = nil, nil, nil
	if c.Level < Results { // a note in their place would be taken for the job's own
		j.Sql, j.Columns, j.Types, j.Dates, j.Documents = "", nil, nil, nil, nil
	}
	c.redactFields(j)
	j.Warnings, j.Doubts = warnings, doubts
}

// warnings redacts warnings by their parts. One without parts, as from an older build, may quote anything.
func (c Clearance) warnings(all []string, known []*watershedv1.WarningParts) []string {
	partsOf := make(map[string]*watershedv1.WarningParts, len(known))
	for _, parts := range known {
		partsOf[Join(parts)] = parts
	}
	return slices.Compact(lists.Map(all, func(warning string) string {
		parts, ok := partsOf[warning]
		switch {
		case !ok:
			return "a warning: " + Text(warning, Records)
		case c.Level >= Results || parts.GetFile() == "":
			return parts.GetStatus() + parts.GetFile() + Text(parts.GetRecords(), Records)
		}
		return parts.GetStatus() + "a warning about its file: " + Text(parts.GetFile(), Results)
	}))
}

// Join returns the warning that has these parts.
func Join(parts *watershedv1.WarningParts) string {
	return parts.GetStatus() + parts.GetFile() + parts.GetRecords()
}

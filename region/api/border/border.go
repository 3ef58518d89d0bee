// Package border takes out of an answer to another region whatever may quote the records of a regional job. It is pure. DESIGN.md lists
// all paths between regions, and what guards each.
package border

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// passing has, by message, the texts and bytes that are made of files and fixed words alone. In a regional job's report all others are
// withheld, so a new field stays at home until somebody lists it here. Numbers pass: they are offsets, counts and times.
var passing = map[protoreflect.Name][]protoreflect.Name{
	"Job":             {"name", "generation", "state", "file", "sql", "source_map", "columns", "lineage", "regional", "outage", "progress"},
	"Autoscale":       {"state", "reason"},
	"JobSource":       {"worker"},
	"SourcePoint":     {"region", "topic"},
	"LeftOut":         {"outcome", "source"},
	"Stall":           {"kind", "region", "subject"},
	"SinkRepair":      {"sink", "region", "state", "causes"},
	"ShardState":      {"region", "generation"},
	"JobStatus":       {"awaited"},
	"JobOverview":     {"name", "state", "regional"},
	"WatermarkHolder": {"region", "source"},
	"Wait":            {"sink", "reason"},
	"StoppedSource":   {"source"},
}

// Border is that of one region.
type Border struct {
	Region string
	// Guarded says that the region has, or has had, a regional job. A damaged store may then quote its keys.
	Guarded bool
}

// Pass returns an answer as another region may get it. It does not change the one that it is given.
func (b Border) Pass(answer proto.Message) proto.Message {
	answer = proto.Clone(answer)
	b.search(answer.ProtoReflect())
	return answer
}

// search finds the reports of regional jobs in a message.
func (b Border) search(m protoreflect.Message) {
	if b.guards(m.Interface()) {
		b.Withhold(m.Interface())
		return
	}
	for field, value := range m.Range {
		for _, inner := range messagesIn(field, value) {
			b.search(inner)
		}
	}
}

func (b Border) guards(m proto.Message) bool {
	switch m := m.(type) {
	case *watershedv1.Job:
		return m.GetRegional() != nil
	case *watershedv1.ShowJobResponse: // only its first page has the job, and regions ask for no other
		return m.GetJob() == nil || m.GetJob().GetRegional() != nil
	case *reportv1.JobStatus:
		return m.GetJob().GetRegional() != nil
	case *watershedv1.Damage:
		return b.Guarded
	}
	return false
}

// Withhold changes a message about a regional job. It replaces texts, so that the reader learns where to ask, and drops bytes.
func (b Border) Withhold(message proto.Message) {
	m := message.ProtoReflect()
	note := protoreflect.ValueOfString("details stay in " + b.Region + ": ask a node there")
	for field, value := range m.Range {
		switch {
		case slices.Contains(passing[m.Descriptor().Name()], field.Name()):
		case field.IsMap() || field.Kind() == protoreflect.BytesKind:
			m.Clear(field)
		case field.Kind() == protoreflect.StringKind && field.IsList():
			value.List().Truncate(1)
			value.List().Set(0, note)
		case field.Kind() == protoreflect.StringKind:
			m.Set(field, note)
		default:
			for _, inner := range messagesIn(field, value) {
				b.Withhold(inner.Interface())
			}
		}
	}
	m.SetUnknown(nil) // from a node of a newer build
}

func messagesIn(field protoreflect.FieldDescriptor, value protoreflect.Value) (list []protoreflect.Message) {
	switch {
	case field.Kind() != protoreflect.MessageKind || field.IsMap():
	case field.IsList():
		for i := range value.List().Len() {
			list = append(list, value.List().Get(i).Message())
		}
	default:
		list = append(list, value.Message())
	}
	return list
}

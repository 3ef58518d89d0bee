package plan

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
)

// Loop explains why a job that reads its own rows can't run: they would be counted again, and produce rows without end. It
// returns "" if the job reads none, or if they would be invalid records.
func (p *Plan) Loop() string {
	for _, in := range p.Sources() {
		if slices.Contains(p.Emit.Topics(), in.Topic) && p.countsOwnRows(&in) {
			return fmt.Sprintf("%s writes rows to topic %s, which is a source of the job: each row counts again and gives another; name another topic",
				in.SourceMap.Name("emit.sinks"), in.Topic)
		}
	}
	return ""
}

// countsOwnRows reports whether a row of the job is a record that an input takes, for all that the file says.
func (p *Plan) countsOwnRows(in *Input) bool {
	if in.Format != recordformat.JSON || in.Where != nil || p.Fold != nil {
		return false
	}
	members := append(lists.Map(p.Last().ValueColumns(), func(c RowColumn) string { return c.Name }), WindowStart, WindowEnd)
	for _, name := range p.Last().Key {
		members = append(members, "key."+name)
	}
	lacks := func(field int) bool { return !slices.Contains(members, in.Fields[field].Name) }
	return !lacks(in.Time.Field) && !slices.ContainsFunc(in.KeyFields, lacks)
}

// Returning lists what comes back to a job by topics that it both reads and writes.
func (p *Plan) Returning() (out []string) {
	for _, in := range p.Sources() {
		if slices.Contains(p.Emit.Topics(), in.Topic) && !p.countsOwnRows(&in) {
			out = append(out, fmt.Sprintf("%s writes rows to topic %s, which is a source of the job: it reads each of them as a record",
				in.SourceMap.Name("emit.sinks"), in.Topic))
		}
		for outcome, topic := range p.SideOutputs.All() {
			if topic == in.Topic {
				out = append(out, fmt.Sprintf("side_outputs.%s writes to topic %s, which is a source of the job: what goes there comes back, and goes there "+
					"again, without end", outcome, in.Topic))
			}
		}
	}
	if why := p.Loop(); why != "" {
		out = append(out, why)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

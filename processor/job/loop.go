package job

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/plan"
)

// loop explains why a job that reads its own rows can't run: they would be counted again, and produce rows without end. It
// returns "" if the job reads none, or if they would be invalid records.
func (j *draft) loop() string {
	j = j.Last()
	for i := range j.Sources() {
		in := &j.Sources()[i]
		if slices.Contains(j.Emit.Topics(), in.Topic) && j.counts(in) {
			return fmt.Sprintf("%s writes rows to topic %s, which is a source of the job: each row counts again and gives another; name another topic",
				in.SourceMap.Name("emit.sinks"), in.Topic)
		}
	}
	return ""
}

// counts reports whether a row of the job is a record that an input takes, for all that the file says.
func (j *draft) counts(in *plan.Input) bool {
	if in.Format != recordformat.JSON || in.Where != nil || j.Fold != nil {
		return false
	}
	members := append(j.valueNames(), "window_start", "window_end")
	for _, name := range j.KeyNames {
		members = append(members, "key."+name)
	}
	lacks := func(field int) bool { return !slices.Contains(members, in.Fields[field].Name) }
	return !lacks(in.Time.Field) && !slices.ContainsFunc(in.KeyFields, lacks)
}

// returning lists what comes back to a job by topics that it both reads and writes.
func (j *draft) returning() (out []string) {
	for _, in := range j.Sources() {
		if slices.Contains(j.Emit.Topics(), in.Topic) && !j.counts(&in) {
			out = append(out, fmt.Sprintf("%s writes rows to topic %s, which is a source of the job: it reads each of them as a record",
				in.SourceMap.Name("emit.sinks"), in.Topic))
		}
		for outcome, topic := range j.SideOutputs.All() {
			if topic == in.Topic {
				out = append(out, fmt.Sprintf("side_outputs.%s writes to topic %s, which is a source of the job: what goes there comes back, and goes there "+
					"again, without end", outcome, in.Topic))
			}
		}
	}
	if why := j.loop(); why != "" {
		out = append(out, why)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

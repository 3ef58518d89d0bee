package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Overlap is a target that two jobs write to.
type Overlap struct {
	Text string // what becomes of their rows, and what to do
	// Replaces says that their rows are sure to meet: they have the same table, windows and key, and read the same topic.
	Replaces bool
}

// Overlaps lists the targets that a job shares with another one. place tells where a sink's database, folder or bucket is, since it may
// have several names, or returns "". Webhooks are made to be shared: each request names its job.
func (j *Job) Overlaps(other *Job, place func(Sink) string) (list []Overlap) {
	for i, mine := range j.Emit.Sinks {
		for _, theirs := range other.Emit.Sinks {
			if mine.Kind() != theirs.Kind() {
				continue
			}
			var o Overlap
			switch a := mine.(type) {
			case PostgresSink:
				o = a.overlap(theirs.(PostgresSink), place)
				o.Replaces = o.Replaces && j.sharesRows(other)
			case FilesSink:
				b := theirs.(FilesSink)
				here, there := cmp.Or(place(a), a.Store)+"/"+a.Path+"/", cmp.Or(place(b), b.Store)+"/"+b.Path+"/"
				if strings.HasPrefix(here, there) || strings.HasPrefix(there, here) {
					o.Text = "the files of " + a.Target() + ": readers find the rows of both there; give it a path of its own, outside the other's"
				}
			case KafkaSink:
				if a.Topic == theirs.Target() {
					o.Text = "topic " + a.Topic + ": only the header job tells their rows apart, and compaction keeps one job's row of a key; give it a topic of its own"
				}
			}
			if o.Text != "" {
				o.Text = fmt.Sprintf("emit.sinks[%d] and job %s both write to %s", i, other.Name, o.Text)
				list = append(list, o)
			}
		}
	}
	return list
}

func (s PostgresSink) overlap(other PostgresSink, place func(Sink) string) Overlap {
	sameName := s.Database == other.Database && s.DSN == other.DSN
	if s.Table != other.Table || s.Schema != other.Schema && s.Schema != "" && other.Schema != "" ||
		!sameName && (place(s) == "" || place(s) != place(other)) {
		return Overlap{}
	}
	table, sure := "table "+s.Table, sameName && cmp.Or(s.Schema, "public") == cmp.Or(other.Schema, "public")
	if !sure {
		table += ", unless their search paths differ"
	}
	if s.Append && other.Append {
		return Overlap{Text: table + ": only the column generation tells their rows apart; give it a table of its own"}
	}
	return Overlap{Text: table + ": each replaces the other's row of a window and key; give it a table of its own", Replaces: sure}
}

// sharesRows reports whether two jobs make rows of the same windows and keys from one topic.
func (j *Job) sharesRows(other *Job) bool {
	return j.Window.Kind == other.Window.Kind && j.Window.Size == other.Window.Size &&
		slices.Equal(slices.Sorted(slices.Values(j.KeyNames)), slices.Sorted(slices.Values(other.KeyNames))) &&
		slices.ContainsFunc(j.Inputs, func(in Input) bool {
			return slices.ContainsFunc(other.Inputs, func(theirs Input) bool { return theirs.Topic == in.Topic })
		})
}

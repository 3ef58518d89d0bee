package job

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/expr"
	"github.com/watershed-db/watershed/internal/lists"
)

// item is one thing that a job file says, in a form that does not depend on how it is written.
type item struct {
	name  string
	value string
	// inPlace marks what changes no result and can change while a generation lives: sinks and side outputs, emission,
	// and what only drives commands (idle flags, horizons).
	inPlace bool
}

// items returns everything that a job says, except its name. Changing the form of an item would change every job's meaning,
// so only add new ones.
func (j *Job) items() []item {
	if j.Pipe != nil {
		return j.pipeItems()
	}
	var out []item
	meaning := func(name, format string, args ...any) {
		out = append(out, item{name: name, value: fmt.Sprintf(format, args...)})
	}
	inPlace := func(name, format string, args ...any) {
		out = append(out, item{name, fmt.Sprintf(format, args...), true})
	}
	for i := range j.Inputs {
		j.Inputs[i].items(fmt.Sprintf("sources[%d].", i), j.KeyNames, meaning, inPlace)
	}
	meaning("key", "%q", j.KeyNames)
	var names []string
	for _, a := range j.Aggregates {
		names = append(names, a.Name)
		arg := ""
		if a.Arg != nil {
			arg = expr.Tree(a.Arg).Canon()
		}
		meaning(fmt.Sprintf("sources[%d].aggregates.%s", a.Input, a.Name), "%d %s(%s)", a.Op, a.Op, arg)
	}
	if j.Fold != nil {
		for _, e := range j.Fold.Events {
			names = append(names, "takes")
			meaning(fmt.Sprintf("sources[%d].takes", e.Input), "%s", describeTakes(e.Takes))
		}
	}
	meaning("the order of aggregates", "%q", names)
	meaning("window", "%s %d %d", j.Window.Kind, j.Window.Size, j.Window.Every)
	j.windowItems(meaning)
	meaning("allowed_lateness", "%d", j.Lateness)
	names = nil
	for _, d := range j.Derived {
		names = append(names, d.Name)
		meaning("derive."+d.Name, "%s", expr.Tree(d.Program).Canon())
	}
	meaning("the order of derive", "%q", names)
	if j.Having != nil {
		meaning("having", "%s", expr.Tree(j.Having).Canon())
	}
	if j.Fold != nil {
		j.Fold.items(meaning, inPlace)
	}
	inPlace("window.every", "%d", j.Trigger.Every)
	inPlace("window.count", "%d", j.Trigger.Count)
	inPlace("retention", "%d", j.Retention)
	inPlace("max_session", "%d", j.MaxSession)
	inPlace("emit.from", "%t", j.Emit.EveryRegion)
	inPlace("emit.unreachable", "%t %d", j.Emit.Partial, j.Emit.PartialAfter)
	inPlace("emit.sinks", "%s", describeSinks(j.Emit.Sinks))
	inPlace("side_outputs", "%q", j.SideOutputs)
	return out
}

func (in *Input) items(prefix string, keys []string, meaning, inPlace func(name, format string, args ...any)) {
	meaning(prefix+"topic", "%s", in.Topic)
	meaning(prefix+"format", "%s", in.Format)
	meaning(prefix+"columns", "%s", describeColumns(in.Columns))
	in.CSV.items(prefix, meaning)
	in.recordItems(prefix, meaning)
	time := ""
	if in.Time.Field < len(in.Fields) {
		time = in.Fields[in.Time.Field].Name
	}
	meaning(prefix+"time", "%q %q %q", time, in.Time.Unit, in.Time.Layout)
	if in.Time.Zone != "" {
		meaning(prefix+"time.zone", "%s", in.Time.Zone)
	}
	meaning(prefix+"out_of_orderness", "%d", in.Bound)
	meaning(prefix+"max_future", "%d", in.MaxFuture)
	if in.MaxPast != NoMaxFuture {
		meaning(prefix+"max_past", "%d", in.MaxPast)
	}
	inPlace(prefix+"idle_after", "%d", in.IdleAfter)
	if in.Where != nil {
		meaning(prefix+"where", "%s", expr.Tree(in.Where).Canon())
	}
	if in.Process != nil {
		in.Process.items(prefix, meaning)
	}
	for i, k := range in.Key {
		meaning(prefix+"key."+keys[i], "%s", expr.Tree(k).Canon())
	}
}

// Meaning returns the hash of what the file means: equal for two files exactly if no log gives them different results.
// Comments, spelling, the job's name, sinks, side outputs, emission and retention are not part of it.
func (j *Job) Meaning() [32]byte {
	h := sha256.New()
	fmt.Fprintln(h, "watershed job 1")
	for _, it := range j.items() {
		if !it.inPlace {
			fmt.Fprintf(h, "%q %q\n", it.name, it.value)
		}
	}
	return [32]byte(h.Sum(nil))
}

// Diff names what differs between two jobs, in the order of the file: what changes the meaning and needs a new
// generation, and what can change in place.
func (j *Job) Diff(other *Job) (meaning, emission []string) {
	mine, theirs := j.items(), other.items()
	tell := func(it item) {
		list := &meaning
		if it.inPlace {
			list = &emission
		}
		if !slices.Contains(*list, it.name) {
			*list = append(*list, it.name)
		}
	}
	differ := func(a, b []item) {
		values := make(map[string]string, len(b))
		for _, it := range b {
			values[it.name] = it.value
		}
		for _, it := range a {
			if v, ok := values[it.name]; !ok || v != it.value {
				tell(it)
			}
		}
	}
	differ(mine, theirs)
	differ(theirs, mine)
	return meaning, emission
}

// describeColumns returns the canonical form of a list of columns.
func describeColumns(columns []Column) string {
	return strings.Join(lists.Map(columns, func(c Column) string { return fmt.Sprintf("%q %s", c.Name, c.Type) }), ", ")
}

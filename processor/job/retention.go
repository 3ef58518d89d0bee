package job

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// Defaults and bounds, in milliseconds.
const (
	defaultRetention = 7 * keyspace.Day
	selectRetention  = int64(3600 * 1000) // of a job that is one select
	longestSession   = 36500 * keyspace.Day
)

// horizons reads the durations that say how long state lives, and checks them against each other. It follows all stages.
func (p *parser) horizons(root *yaml.Node, m map[string]strict.Pair) {
	j := p.job
	ok := true
	if l := m["allowed_lateness"]; l.Given() {
		j.Lateness, ok = p.Duration(l.Value, "allowed_lateness", 0)
		j.saysLateness = true
	}
	retention := m["retention"]
	if ok = p.retention(root, retention, namesSinks(m["emit"])) && ok; ok && j.Retention < j.Lateness {
		at, what := retention.Value, "retention"
		if !retention.Given() {
			at, what = m["allowed_lateness"].Value, "the default retention"
		}
		p.Fail(at, "a retention of at least "+strict.FormatDuration(j.Lateness), "%s %s is less than allowed_lateness %s",
			what, strict.FormatDuration(j.Retention), strict.FormatDuration(j.Lateness))
	}
	j.MaxSession = min(j.Retention, longestSession)
	longest, w := m["max_session"], j.First().Window
	for _, s := range j.Stages() { // the sessions with the longest gap
		if s.Window.Kind == keyspace.Session && (w.Kind != keyspace.Session || s.Window.Size > w.Size) {
			w = s.Window
		}
	}
	if !longest.Given() {
		if ok && j.MaxSession == 0 && w.Kind == keyspace.Session && j.First() != j {
			p.Fail(retention.Value, "max_session, or a longer retention", "a stage reads sessions, but retention 0 limits their length to 0")
		}
		return
	}
	j.MaxSession, ok = p.Duration(longest.Value, "max_session", 1)
	switch {
	case w.Kind == 0: // its mistake is told already
	case w.Kind != keyspace.Session:
		p.Fail(longest.Key, "max_session with {session: ...} only", "the window has no \"max_session\"")
	case ok && j.MaxSession < w.Size:
		p.Fail(longest.Value, "at least "+strict.FormatDuration(w.Size), "max_session %s is less than the gap", strict.FormatDuration(j.MaxSession))
	}
}

// retention reads how long the job keeps its windows, and reports whether that is valid. Where a region needs it written, and the file
// lacks it, it leaves a note for RequireTopics: a run over files keeps everything anyway.
func (p *parser) retention(root *yaml.Node, m strict.Pair, sends bool) (ok bool) {
	j, grows := p.job, p.job.growsForever()
	unsaid := func(what, expected string) {
		if !j.sqlNulls { // SQL has the defaults, as other engines keep what a query needs
			j.unsaid = append(j.unsaid, p.Mistake(root, expected, `the job lacks "retention": %s`, what))
		}
	}
	switch {
	case j.ttl > 0, m.Given() && m.Value.Value == "forever":
		j.Retention = plan.Forever
	case m.Given() && slices.ContainsFunc(j.Stages(), (*Job).expires):
		p.Fail(m.Value, "no retention, or forever", "retention is %s, but the clock decides how long the job keeps its events", m.Value.Value)
		return false
	case m.Given():
		j.Retention, ok = p.Duration(m.Value, "retention", 0)
		if ok && grows != "" {
			p.Fail(m.Value, "forever; or windows that end"+j.orTTL(), "retention is %s, but %s", m.Value.Value, grows)
		}
		return ok
	case grows != "":
		j.Retention = plan.Forever
		if j.sqlNulls {
			j.unbounded = []string{"the job's state grows for ever, since " + grows + ": write " + p.sourceMap.Say("retention: forever") + " if that is meant" + j.orTTL()}
		}
		unsaid(grows, "retention: forever; or windows that end"+j.orTTL())
	case slices.ContainsFunc(j.Stages(), (*Job).expires):
		j.Retention = plan.Forever
	case j.versions.has(plan.StatelessPin) && j.properties.Stateless && !sends:
		j.Retention = plan.Forever
		j.unbounded = []string{"the job's state grows for ever, since no sink takes its rows: write " + p.sourceMap.Say("retention: forever") +
			" if that is meant, or for how long queries need them"}
	case j.number == 0 && j.selects != nil && j.Window.Kind != keyspace.Global:
		j.Retention = selectRetention
	default:
		j.Retention = defaultRetention
		if j.keepsRecords() {
			unsaid("it keeps each record for as long as the rows that depend on it", "how long queries and corrections need rows, such as retention: 1h")
		}
	}
	return true
}

// keepsRecords reports whether a stage has a slot for each record of a topic that is no table, and the clock deletes none.
func (j *Job) keepsRecords() bool {
	return slices.ContainsFunc(j.Stages(), func(s *Job) bool {
		return !s.expires() && (plan.HasUnique(s.Inputs) || (s.selects != nil && s.readsEvents()))
	})
}

// growsForever says why nothing of the job can ever be dropped, although more and more is kept. It returns "" for other jobs.
func (j *Job) growsForever() string {
	hasWindows := func(s *Job) bool { return s.Window.Kind != keyspace.Global && s.Window.Kind != 0 }
	switch {
	case slices.ContainsFunc(j.Stages(), (*Job).readsByEventTime):
		return "the global stage before its windows keeps all its rows"
	case j.Last().Window.Kind != keyspace.Global:
	case j.keepsRecords():
		return "a global window over records keeps all of them"
	case slices.ContainsFunc(j.Stages(), hasWindows):
		return "a global window over windows keeps all of them"
	}
	return ""
}

// namesSinks reports whether a job's emit has sinks. It is asked before they are read.
func namesSinks(emit strict.Pair) bool {
	if !emit.Given() {
		return false
	}
	sinks := memberOf(emit.Value, "sinks")
	return sinks != nil && len(sinks.Content) > 0
}

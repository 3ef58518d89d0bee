package job

import (
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// What `retention: delivery` keeps beyond the rows that sinks lack, in milliseconds. Repairs and corrections reach back that far.
const (
	statelessDelivery = int64(3600 * 1000)
	statefulDelivery  = 7 * keyspace.Day
)

// longestSession is the default of max_session. It is finite, so that times can be computed with it.
const longestSession = 36500 * keyspace.Day

// horizons reads the durations that say how long state lives, and checks them against each other. It follows all stages.
func (p *parser) horizons(m map[string]strict.Pair) {
	j := p.job
	ok := true
	if l := m["allowed_lateness"]; l.Given() {
		j.Lateness, ok = p.Duration(l.Value, "allowed_lateness", 0)
		j.saysLateness = true
	}
	if p.retention(m["retention"]) && ok && j.Plan.Retention < j.Lateness {
		p.Fail(m["retention"].Value, "a retention of at least "+strict.FormatDuration(j.Lateness), "retention %s is less than allowed_lateness %s",
			strict.FormatDuration(j.Plan.Retention), strict.FormatDuration(j.Lateness))
	}
	p.maxSession(m["max_session"])
}

// retention reads how long the job keeps its windows, and reports whether that is valid.
func (p *parser) retention(m strict.Pair) (ok bool) {
	j, grows := p.job, p.job.growsForever()
	byClock := slices.ContainsFunc(j.Stages(), (*draft).expires)
	j.Plan.Retention = plan.Forever
	switch {
	case !m.Given(), j.Plan.TTL > 0, m.Value.Value == "forever":
	case m.Value.Value == plan.ForDelivery:
		j.saysDelivery = true
		if grows == "" && !byClock && j.Window.Kind != keyspace.Global {
			j.Plan.Retention = j.deliveryNeeds()
		}
	case byClock:
		p.Fail(m.Value, "no retention, or forever", "retention is %s, but the clock decides how long the job keeps its events", m.Value.Value)
		return false
	default:
		j.Plan.Retention, ok = p.Duration(m.Value, "retention", 0)
		if ok && grows != "" {
			p.Fail(m.Value, "forever; or windows that end"+orTTL, "retention is %s, but %s", m.Value.Value, grows)
		}
		return ok
	}
	return true
}

// deliveryNeeds returns the retention of a job whose windows only its sinks need.
func (j *draft) deliveryNeeds() int64 {
	if j.Properties.Stateless {
		return max(statelessDelivery, j.Lateness)
	}
	return max(statefulDelivery, j.longestLateness())
}

// maxSession reads how long a session may be. It follows the retention.
func (p *parser) maxSession(m strict.Pair) {
	j, w := p.job, p.job.First().Window
	for _, s := range j.Stages() { // the sessions with the longest gap
		if s.Window.Kind == keyspace.Session && (w.Kind != keyspace.Session || s.Window.Size > w.Size) {
			w = s.Window
		}
	}
	j.Plan.MaxSession = longestSession
	if !m.Given() {
		if w.Kind == keyspace.Session && j.First() != j {
			j.keepWholeSessions()
		}
		return
	}
	var ok bool
	j.Plan.MaxSession, ok = p.Duration(m.Value, "max_session", 1)
	switch {
	case w.Kind == 0: // its mistake is told already
	case w.Kind != keyspace.Session:
		p.Fail(m.Key, "max_session with {session: ...} only", "the window has no \"max_session\"")
	case ok && j.Plan.MaxSession < w.Size && !j.terms.migrates(): // a converted file has its retention there
		p.Fail(m.Value, "at least "+strict.FormatDuration(w.Size), "max_session %s is less than the gap", strict.FormatDuration(j.Plan.MaxSession))
	}
}

// keepWholeSessions lifts the retention of a job in which a stage reads sessions of any length. Any of its windows may need the oldest record.
func (j *draft) keepWholeSessions() {
	if j.Plan.Retention != plan.Forever && !j.saysDelivery {
		j.idleRetention = []string{"retention frees nothing here: a stage reads sessions, which may be of any length. max_session leaves out longer ones"}
	}
	j.Plan.Retention = plan.Forever
}

// keepsRecords reports whether a stage has a slot for each record of a topic that is no table, and the clock deletes none.
func (j *draft) keepsRecords() bool {
	return slices.ContainsFunc(j.Stages(), func(s *draft) bool {
		return !s.expires() && (plan.HasUnique(s.Inputs) || (s.selects != nil && s.ReadsEvents()))
	})
}

// growsForever says why nothing of the job can ever be dropped, although more and more is kept. It returns "" for other jobs.
func (j *draft) growsForever() string {
	hasWindows := func(s *draft) bool { return s.Window.Kind != keyspace.Global && s.Window.Kind != 0 }
	switch {
	case slices.ContainsFunc(j.Stages(), (*draft).readsByEventTime):
		return "the global stage before its windows keeps all its rows"
	case j.Last().Window.Kind != keyspace.Global:
	case j.keepsRecords():
		return "a global window over records keeps all of them"
	case slices.ContainsFunc(j.Stages(), hasWindows):
		return "a global window over windows keeps all of them"
	}
	return ""
}

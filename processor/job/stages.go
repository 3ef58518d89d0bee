package job

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// defaultEvery is how often, in ms, a global stage passes its changed rows on.
const defaultEvery = 1000

// stageState is what the parser knows of the stage that it reads.
type stageState struct {
	what     string   // for messages
	prefix   string   // of its members, in messages
	all      []string // the names of the file's stages
	last     bool     // it is the file's own
	selects  bool     // it has select or join
	joins    bool
	interval keyspace.Window // of its join, if that has between
	sources  []sourceState   // by input
	before   columnScope     // the rows of the stage before
}

// sourceState is a source with its scopes; see addInput.
type sourceState struct {
	node          *yaml.Node
	record, after *scope
}

// stages reads the entries of `stages` and then the file's own stage, and what says how long their state lives.
func (p *parser) stages(root *yaml.Node, m map[string]strict.Pair) {
	if m["fold"].Given() {
		p.fold(m)
	}
	entries := p.stageEntries(m["stages"])
	p.stage.all = lists.Map(entries, func(e strict.Pair) string { return e.Key.Value })
	for _, e := range entries {
		name := e.Key.Value
		p.job.stageName, p.stage.what, p.stage.prefix = name, "the stage "+name, "stages."+name+"."
		known := append([]string{"sources", "window", "derive", "having"}, p.job.versions.those("show", "join", "select")...)
		if members := p.Fields(e.Value, p.stage.what, known...); e.Value.Kind == yaml.MappingNode {
			p.readStage(e.Value, members)
		}
		p.nextStage()
	}
	p.stage.what, p.stage.last = "the job", true
	p.readStage(root, m)
	if p.stage.joins {
		p.hiddenStage(m["join"].Key)
	}
	if p.job.Fold == nil {
		p.horizons(root, m)
	}
}

// stageEntries returns the members of `stages`.
func (p *parser) stageEntries(m strict.Pair) []strict.Pair {
	if !m.Given() {
		return nil
	}
	const expected = "names and stages such as {totals: {sources: [...], window: {tumbling: 1h}}}"
	entries := p.Pairs(m.Value, "stages", expected)
	if m.Value.Kind == yaml.MappingNode && len(m.Value.Content) == 0 {
		p.Fail(m.Value, expected, "stages is empty")
	}
	if len(entries) > MaxStages {
		p.Fail(entries[MaxStages].Key, chainJobs, "more than %d stages", MaxStages)
	}
	for _, e := range entries {
		if !processorName.MatchString(e.Key.Value) {
			p.Fail(e.Key, "a name of letters, digits, _ and -, that begins with a letter or _, at most 63", "a stage is named %q", strict.Shorten(e.Key.Value))
		}
	}
	return entries[:min(len(entries), 2*MaxStages)] // one too many still has its reader
}

const chainJobs = "another job that reads this one's topic with table: true and envelope: rows"

// readStage reads the members of one stage into p.job.
func (p *parser) readStage(n *yaml.Node, m map[string]strict.Pair) {
	p.stage.joins = m["join"].Given()
	p.stage.selects = m["select"].Given() || p.stage.joins
	if w := m["window"]; w.Given() && !p.window(w.Value) {
		p.job.Window = keyspace.Window{}
	}
	if sources, ok := p.Need(n, m, p.stage.what, "sources", "a list of sources"); ok {
		p.sources(sources)
	}
	if p.stage.selects {
		p.without(m, "a stage with select or join", "where in a source, on in a join, or a later stage", "derive", "having", "show")
		p.selection(n, m)
	} else if i := slices.IndexFunc(p.job.Inputs, func(in Input) bool { return in.Table }); i >= 0 && memberOf(p.stage.sources[i].node, "aggregates") == nil {
		p.Need(n, m, p.stage.what, "select", "the columns of the table that rows have, such as {balance: balance}")
	}
	p.closeInputs()
	if p.job.Fold == nil {
		p.settleWindow(n, m)
	}
	p.derive(m)
	p.show(m["show"])
}

// nextStage ends the stage that has been read, and begins the one that reads its rows.
func (p *parser) nextStage() {
	done := p.job
	p.stage = stageState{all: p.stage.all, before: p.columnsOf(done)}
	p.job = &Job{Name: done.Name, File: done.File, versions: done.versions, sqlNulls: done.sqlNulls, start: done.start, from: done.from,
		number: done.number + 1, sourcesAt: make(map[int]position)}
	p.job.chain = append(done.Stages(), p.job)
	p.names, p.wrong = make(map[string]taken), nil
}

// share gives every stage what belongs to the whole job, which the last one has. It ends the reading of a file without mistakes.
func (p *parser) share() {
	last := p.job
	for _, s := range last.Stages() {
		s.chain, s.Emit, s.SideOutputs, s.unfit, s.unsaid = last.chain, last.Emit, last.SideOutputs, last.unfit, last.unsaid
		s.Lateness, s.Retention, s.MaxSession, s.aliases, s.longLists = last.Lateness, last.Retention, last.MaxSession, last.aliases, last.longLists
		if b := s.selects; b != nil {
			b.Window, b.Trigger, b.Lateness = s.Window, s.Trigger, s.Lateness
		}
		s.prepareRows()
	}
	for _, s := range last.Stages() {
		s.settleChain()
	}
}

// reserved says why a name of the stage's rows is not free, or returns "". what is as for claim.
func (p *parser) reserved(what, name string) string {
	read := !p.stage.last || p.stage.joins // by another stage
	switch {
	case p.job.Pipe != nil:
	case name == plan.RowMember && p.stage.selects:
		return "as the last member of the key of every selected row is"
	case read && slices.Contains([]string{plan.WindowStart, plan.WindowEnd, plan.Rank}, name):
		return "as a field is that the next stage gets besides"
	case p.stage.last && (read || p.job.number > 0) && what != "key" && slices.Contains(stagedMembers, name):
		return "as a member is that sinks get with the rows of later stages"
	}
	return ""
}

// stagedMembers are the members that the rows of later stages have in sinks, besides rowMembers.
var stagedMembers = []string{"shard", "sweep"}

// IsRowMember reports whether rows may have a member of that name besides their values.
func IsRowMember(name string) bool {
	return name == plan.RowMember || slices.Contains(rowMembers, name) || slices.Contains(stagedMembers, name)
}

// settleWindow checks the window of a stage against its sources, or finds it where the file names none.
func (p *parser) settleWindow(n *yaml.Node, m map[string]strict.Pair) {
	j, w := p.job, m["window"]
	implied, why := p.impliedWindow()
	switch {
	case w.Given() && j.Window.Kind == 0: // the mistake is told already
	case !w.Given() && implied.Kind == 0 && why != "":
		p.Fail(n, "a window such as {tumbling: 1h}", "%s lacks \"window\": %s", p.stage.what, why)
	case !w.Given() && implied.Kind == 0:
		if j.number == 0 && !(p.stage.selects && len(p.Errs) > 0) && !slices.ContainsFunc(j.Inputs, func(in Input) bool { return in.Staged }) {
			p.Need(n, m, p.stage.what, "window", windowExpected)
		}
	case !w.Given():
		j.Window, j.inherits = implied, j.number > 0
	case implied.Kind == keyspace.Global && j.Window.Kind == keyspace.Global:
		j.inherits = j.number > 0
	case implied.Kind != 0 && why != "":
		p.Fail(w.Key, "no window here", "%s has a window, but %s", p.stage.what, why)
	case j.number > 0 && j.Window.Kind == keyspace.Session:
		p.Fail(w.Value, "sessions in the first stage; or "+chainJobs, "%s has sessions, which only a stage over topics can have", p.stage.what)
	case p.stage.joins && j.Window.Kind != keyspace.Tumbling && j.Window.Kind != keyspace.Global:
		p.Fail(w.Value, "a tumbling or global window; or no window, and join.between", "the window of a join is %s", j.Window.Kind)
	}
	p.settleTrigger(w)
}

// impliedWindow returns the window that the stage has if the file names none, or the zero Window. If there is one, why is "" where the file
// may name another. If there is none, why may tell more.
func (p *parser) impliedWindow() (w keyspace.Window, why string) {
	j, global := p.job, keyspace.Window{Kind: keyspace.Global}
	if j.number > 0 {
		return p.inheritedWindow()
	}
	switch join := j.join(); {
	case join != nil && join.Kind == plan.Interval:
		return p.stage.interval, "join.between says which times meet"
	case join != nil && join.Kind == plan.Lookup:
		return plan.FoldWindow(), "a lookup gives a row for each record"
	case slices.ContainsFunc(j.Inputs, func(in Input) bool { return in.Table }):
		return global, "a table's rows have no windows; join.lookup reads a table as of a record's time"
	case join != nil:
		return w, "a join needs one, or between, or lookup"
	case p.stage.selects && !p.stage.joins:
		return plan.FoldWindow(), "select gives a row for each record"
	}
	return w, ""
}

// inheritedWindow is impliedWindow for a later stage.
func (p *parser) inheritedWindow() (w keyspace.Window, why string) {
	before := p.job.chain[p.job.number-1]
	switch w = before.Window; {
	case w.Kind == keyspace.Global:
		return w, "it reads a global stage, whose rows have no time"
	case w.Kind == keyspace.Session && p.stage.selects:
		return plan.FoldWindow(), "select gives a row for each session"
	case w.Kind == keyspace.Session:
		return keyspace.Window{}, "it reads sessions, and can't have them itself"
	case before.join() != nil && before.join().Kind == plan.Interval:
		w = keyspace.Window{Kind: keyspace.Tumbling, Size: w.Every}
	}
	if p.stage.selects {
		why = "select keeps the windows of the rows that it reads"
	}
	return w.Unsliced(), why
}

// settleTrigger makes a global stage pass its changes on, unless it is a job of its own with aggregates.
func (p *parser) settleTrigger(window strict.Pair) {
	j := p.job
	alone := p.stage.last && j.number == 0 && !p.stage.selects
	if j.Trigger.Count != 0 && (!alone || plan.HasUnique(j.Inputs)) {
		p.Fail(memberOf(window.Value, "count"), "every, such as {global: true, every: 10s}", "window.count is only for a job without stages, select, join or unique")
	}
	if j.Window.Kind == keyspace.Global && !alone && !j.Trigger.Set() {
		j.Trigger.Every, j.prompted = defaultEvery, true
	}
}

// stagedSource reads a source that is, or must be, the stage before.
func (p *parser) stagedSource(n *yaml.Node, what string, index int) {
	in := Input{Index: index, Staged: true, MaxFuture: NoMaxFuture, MaxPast: NoMaxFuture}
	rows := p.stage.before
	if topic := memberOf(n, "topic"); topic != nil && memberOf(n, "stage") == nil {
		p.Fail(topic, "stage: "+p.stage.all[p.job.number-1]+" as the only source; only the first stage reads topics",
			"%s is a topic, %s", what, p.topicInLaterStage(index))
		p.wrongSource(n, in)
		return
	}
	known := []string{"stage", "explode", "where", "key", "aggregates"}
	if p.job.versions.has("stage_time") {
		known = append(known, "time")
	}
	m := p.Fields(n, what, known...)
	if name, ok := p.Need(n, m, what, "stage", "the name of the stage before"); !ok || !p.readsStageBefore(name, what, index) {
		p.wrongSource(n, in)
		return
	}
	s := &scope{what: "the stage " + p.stage.all[p.job.number-1], digits: p.job.First().readsDigits(), other: &rows}
	rows.scope = s
	rows.ordered = p.job.versions.has("event_order")
	in.ByStart = p.stagedTime(m["time"], what+".time")
	if e := m["explode"]; e.Given() {
		in.Explode = p.explodeColumn(e.Value, what+".explode", &rows)
	}
	if w := m["where"]; w.Given() {
		in.Where = p.decision(w.Value, what+".where", s, expr.Bool)
	}
	p.sourceKey(n, m, what, s, &in)
	p.sourceValues(n, m, what, s, &in)
	p.addInput(n, in, s, s)
}

// stagedTime reads whether the rows of the stage before count at the start of their windows.
func (p *parser) stagedTime(m strict.Pair, what string) bool {
	if p.choice(m, what, plan.WindowStart) == "" {
		return false
	}
	before := p.job.chain[p.job.number-1].Window
	if len(p.Errs) == 0 && (before.Original().Kind != keyspace.Tumbling || p.job.Window.Kind == 0) {
		p.Fail(m.Key, "tumbling windows in the stage before, and a window in this one", "%s is only for windows of windows", what)
	}
	return true
}

func (p *parser) topicInLaterStage(index int) string {
	if index > 0 {
		return "beside a stage"
	}
	return fmt.Sprintf("so nothing reads the stage %s", p.stage.all[p.job.number-1])
}

// wrongSource adds a source that could not be read. Any name will do in its scope.
func (p *parser) wrongSource(n *yaml.Node, in Input) {
	s := &scope{unknown: true}
	p.addInput(n, in, s, s)
}

// readsStageBefore reports whether n names the stage before, and says what is wrong if not.
func (p *parser) readsStageBefore(n *yaml.Node, what string, index int) bool {
	name, ok := p.Text(n, what+".stage", "the name of the stage before")
	own, expected := p.job.number, "topic: the first stage reads topics"
	if own > 0 {
		expected = "stage: " + p.stage.all[own-1] + "; each stage reads the one before it"
	}
	switch i := slices.Index(p.stage.all, name); {
	case !ok:
	case i < 0:
		p.Fail(n, expected, "%s: unknown stage %q%s", what, strict.Shorten(name), strict.DidYouMean(name, p.stage.all))
	case i == own:
		p.Fail(n, expected, "the stage %s reads itself", name)
	case i > own:
		p.Fail(n, expected, "%s reads %s, which comes later", p.stage.what, name)
	case index > 0:
		p.Fail(n, "one source; joins belong in the first stage, which can read the topics of other jobs with envelope: rows", "%s is a second source of a later stage", what)
	case i < own-1:
		p.Fail(n, expected, "%s reads %s, so nothing reads the stage %s", p.stage.what, name, p.stage.all[own-1])
	default:
		return true
	}
	return false
}

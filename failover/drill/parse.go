package drill

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// Bounds of a file.
const (
	MaxFileBytes = 1 << 20
	MaxSteps     = 1000
	MaxRate      = 10_000
	// most bounds every duration in a drill.
	most = 24 * time.Hour
)

// Defaults for what a file leaves out.
const (
	defaultRate     = 50
	defaultWithin   = time.Minute
	defaultComplete = time.Minute
)

// Parse reads and checks a drill's file. filename is only used to prefix messages. The error is a strict.ErrorList:
// everything that is wrong, each with its line and column.
func Parse(filename string, src []byte) (*Drill, error) {
	p := &parser{Reader: strict.Reader{File: filename}}
	p.out.Expect.Complete = defaultComplete
	if root := p.Root(src, MaxFileBytes, "drill", "name and steps"); root != nil {
		p.root(root)
	}
	if len(p.Errs) > 0 {
		return nil, p.Errs.Sorted()
	}
	return &p.out, nil
}

// parser fills a Drill from the nodes of a file.
type parser struct {
	strict.Reader
	out      Drill
	load     *Load
	switched bool // by an earlier step
	consumes bool // an earlier step has started the consumer group
}

func (p *parser) root(root *yaml.Node) {
	m := p.Fields(root, "the drill", "name", "deployment", "steps", "expect", "commands")
	if root.Kind != yaml.MappingNode {
		return
	}
	if n, ok := p.Need(root, m, "the drill", "name", strict.NameExpected); ok {
		p.out.Name = p.Name(n, "name")
	}
	if d := m["deployment"]; d.Given() {
		p.deployment(d.Value)
	}
	const expected = "a list of steps"
	if n, ok := p.Need(root, m, "the drill", "steps", expected); ok {
		items := p.Items(n, "steps", expected)
		if n.Kind == yaml.SequenceNode && len(items) == 0 {
			p.Fail(n, "one step at least", "steps is empty")
		}
		p.out.Steps = p.steps(items, true)
		if len(p.out.Steps) > MaxSteps {
			p.Fail(n, fmt.Sprintf("at most %d, repetitions written out", MaxSteps), "there are %d steps", len(p.out.Steps))
		}
	}
	if e := m["expect"]; e.Given() {
		p.expect(e.Value)
	}
	if c := m["commands"]; c.Given() {
		p.out.Commands = map[Verb]string{}
		for verb, f := range p.Fields(c.Value, "commands", handy...) {
			if s, ok := p.Text(f.Value, "commands."+verb, "what a shell is to run"); ok {
				p.out.Commands[Verb(verb)] = s
			}
		}
	}
}

func (p *parser) deployment(n *yaml.Node) {
	d := &p.out.Deployment
	m := p.Fields(n, "deployment", "regions", "nodes", "shards", "witness", "delay")
	if r := m["regions"]; r.Given() {
		for _, item := range p.Items(r.Value, "deployment.regions", "a list of names") {
			name := p.Name(item, "a region")
			if slices.Contains(d.Regions, name) {
				p.Fail(item, "each region once", "region %q is named twice", name)
			}
			d.Regions = append(d.Regions, name)
		}
	}
	if w := m["witness"]; w.Given() {
		d.Witness = p.Name(w.Value, "deployment.witness")
	}
	d.Delay = p.duration(m["delay"].Value, "deployment.delay", 0)
	d.Nodes = p.whole(m["nodes"], "deployment.nodes", 1, 5, 0)
	d.Shards = p.whole(m["shards"], "deployment.shards", 1, 1024, 0)
}

func (p *parser) whole(f strict.Pair, what string, least, most int64, missing int) int {
	if !f.Given() {
		return missing
	}
	n, _ := p.Whole(f.Value, what, least, most)
	return int(n)
}

// duration reads a duration of a drill, or returns missing if n is nil.
func (p *parser) duration(n *yaml.Node, what string, missing time.Duration) time.Duration {
	if n == nil {
		return missing
	}
	ms, ok := p.Duration(n, what, 0)
	if d := time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond; !ok || d <= most {
		return d
	}
	p.Fail(n, "at most 24h", "%s is %s", what, strict.FormatDuration(ms))
	return 0
}

func (p *parser) expect(n *yaml.Node) {
	e := &p.out.Expect
	m := p.Fields(n, "expect", "recover", "lost", "doubled", "divergence", "complete", "rto", "rpo", "repeats", "group_repeats", "jobs")
	p.expectResults(m)
	if r := m["recover"]; r.Given() {
		e.Recover = new(p.duration(r.Value, "expect.recover", 0))
	}
	e.Complete = p.duration(m["complete"].Value, "expect.complete", defaultComplete)
	if d := m["divergence"]; d.Given() {
		e.Divergence = new(p.whole(d, "expect.divergence", 0, math.MaxInt32, 0))
	}
	e.Lost = p.whole(m["lost"], "expect.lost", 0, math.MaxInt32, 0)
	e.Doubled = p.whole(m["doubled"], "expect.doubled", 0, math.MaxInt32, 0)
	for _, name := range []string{"recover", "lost", "doubled", "divergence"} {
		if f := m[name]; f.Given() && p.load == nil {
			p.Fail(f.Key, "a load among the steps", "expect.%s can't be told: nothing is written", name)
		}
	}
}

func (p *parser) expectResults(m map[string]strict.Pair) {
	e := &p.out.Expect
	if f := m["rto"]; f.Given() {
		e.RTO = new(p.duration(f.Value, "expect.rto", 0))
	}
	if f := m["rpo"]; f.Given() {
		e.RPO = new(p.duration(f.Value, "expect.rpo", 0))
	}
	if f := m["repeats"]; f.Given() {
		e.Repeats = new(p.whole(f, "expect.repeats", 0, math.MaxInt32, 0))
	}
	if f := m["group_repeats"]; f.Given() {
		e.GroupRepeats = new(p.whole(f, "expect.group_repeats", 0, math.MaxInt32, 0))
		if !p.consumes {
			p.Fail(f.Key, "consume among the steps", "expect.group_repeats can't be told: there is no consumer group")
		}
	}
	if f := m["jobs"]; f.Given() {
		for _, item := range p.Items(f.Value, "expect.jobs", "a list of names") {
			e.Jobs = append(e.Jobs, p.Name(item, "a job"))
		}
	}
	for _, name := range []string{"rto", "rpo", "repeats"} {
		if f := m[name]; f.Given() && !p.out.HasCanary() {
			p.Fail(f.Key, "a load with events: true", "expect.%s can't be told: there is no canary job", name)
		}
	}
}

// emit reads the canary's emit. The nodes check its values, as they do for any job.
func (p *parser) emit(f strict.Pair, load Load) {
	if !load.Events {
		p.Fail(f.Key, "events: true beside it", "load.emit is that of the canary job, and there is none")
	}
	if sinks := p.Fields(f.Value, "load.emit", "from", "unreachable", "sinks")["sinks"]; sinks.Given() {
		p.Items(sinks.Value, "load.emit.sinks", "a list of sinks")
	}
	if len(p.Errs) == 0 && f.Value.Decode(&p.out.Emit) != nil {
		p.Fail(f.Value, "what emit has in a job file", "load.emit can't be read")
	}
}

func (p *parser) steps(items []*yaml.Node, outer bool) (out []Step) {
	known := append([]string{"at"}, verbs...)
	if outer {
		known = append(known, "repeat", "steps")
	}
	for _, n := range items {
		m := p.Fields(n, "a step", known...)
		if n.Kind != yaml.MappingNode {
			continue
		}
		if r, s := m["repeat"], m["steps"]; r.Given() || s.Given() {
			out = append(out, p.repeat(n, m)...)
			continue
		}
		if s, ok := p.step(n, m); ok {
			out = append(out, s)
		}
	}
	return out
}

// repeat expands a repetition.
func (p *parser) repeat(n *yaml.Node, m map[string]strict.Pair) (out []Step) {
	times, ok := p.Need(n, m, "a step with steps", "repeat", "how often")
	inner, with := p.Need(n, m, "a step with repeat", "steps", "what is to be repeated")
	if !ok || !with {
		return nil
	}
	for name, f := range m {
		if name != "repeat" && name != "steps" {
			p.Fail(f.Key, "repeat and steps alone", "a repetition has %q beside", name)
		}
	}
	count, _ := p.Whole(times, "repeat", 1, MaxSteps)
	steps := p.steps(p.Items(inner, "steps", "a list of steps"), false)
	for i := range steps {
		if steps[i].Verb == Begin {
			p.FailAt(steps[i].Line, steps[i].Column, "one load", "a load is repeated")
		}
	}
	for range count {
		if out = append(out, steps...); len(out) > MaxSteps {
			break
		}
	}
	return out
}

func (p *parser) step(n *yaml.Node, m map[string]strict.Pair) (Step, bool) {
	s := Step{Line: n.Line, Column: n.Column, Shard: AllShards, Within: defaultWithin}
	var is strict.Pair
	for _, verb := range verbs {
		f := m[verb]
		switch {
		case !f.Given():
		case is.Given():
			p.Fail(f.Key, "one thing a step", "a step has %q beside %q", verb, is.Key.Value)
		default:
			is, s.Verb = f, Verb(verb)
		}
	}
	if !is.Given() {
		p.Fail(n, "one of "+strings.Join(verbs, ", "), "a step does nothing")
		return s, false
	}
	s.At = p.duration(m["at"].Value, "at", 0)
	switch s.Verb {
	case Flip, Force:
		p.owner(&s, is.Value)
	case Cut, Heal:
		p.link(&s, is.Value)
	case Block, Unblock:
		s.Target, _ = p.Text(is.Value, string(s.Verb), "a region")
	case Wait:
		p.wait(&s, is.Value)
	case Begin:
		p.begin(&s, n, is.Value)
	case Consume:
		p.consume(&s, is.Value)
	case Switch:
		p.change(&s, is.Value)
	default:
		p.target(&s, is.Value)
	}
	return s, true
}

// owner reads REGION, or {to: REGION, shard: N, within: 30s}.
func (p *parser) owner(s *Step, n *yaml.Node) {
	what, to := string(s.Verb), n
	if n.Kind == yaml.MappingNode {
		m := p.Fields(n, what, "to", "shard", "within")
		s.Shard = p.whole(m["shard"], what+".shard", 0, 1023, AllShards)
		s.Within = p.duration(m["within"].Value, what+".within", defaultWithin)
		var ok bool
		if to, ok = p.Need(n, m, what, "to", "the region that is to own"); !ok {
			return
		}
	}
	s.Target, _ = p.Text(to, what, "the region that is to own, or {to: REGION, shard: N, within: 30s}")
}

// change reads KIND, or {at: KIND, within: 30s}.
func (p *parser) change(s *Step, n *yaml.Node) {
	kind := n
	if n.Kind == yaml.MappingNode {
		m := p.Fields(n, "switch", "at", "within")
		s.Within = p.duration(m["within"].Value, "switch.within", defaultWithin)
		var ok bool
		if kind, ok = p.Need(n, m, "switch", "at", AtNext+" | "+AtEarliest+" | "+Undo); !ok {
			return
		}
	}
	s.Target, _ = p.Choice(kind, "switch", AtNext, AtEarliest, Undo)
	switch {
	case p.load == nil || !p.load.Events:
		p.Fail(n, "a load with events: true before it", "there is no job to switch")
	case s.Target == Undo && !p.switched:
		p.Fail(n, "a switch before it", "there is nothing to undo")
	}
	p.switched = true
}

// consume reads REGION.
func (p *parser) consume(s *Step, n *yaml.Node) {
	s.Target, _ = p.Text(n, "consume", "a region")
	switch {
	case p.load == nil || !p.load.Events:
		p.Fail(n, "a load with events: true before it", "there are no rows to consume")
	case p.out.Emit["from"] == "owner":
		p.Fail(n, "no from in the emit of the load", "a consumer group needs all rows in each region's topic")
	}
	p.consumes = true
}

// target reads NODE, REGION or {leader: REGION}.
func (p *parser) target(s *Step, n *yaml.Node) {
	what := string(s.Verb)
	if n.Kind == yaml.MappingNode && s.Verb != Resume {
		m := p.Fields(n, what, "leader")
		leader, ok := p.Need(n, m, what, "leader", "{leader: REGION}")
		if !ok {
			return
		}
		n, s.Leader = leader, true
	}
	s.Target, _ = p.Text(n, what, "a node, a region, or {leader: REGION}")
}

// link reads [REGION, REGION].
func (p *parser) link(s *Step, n *yaml.Node) {
	const expected = "the two regions, as [us-east, eu-west]"
	ends := p.Items(n, string(s.Verb), expected)
	if n.Kind != yaml.SequenceNode {
		return
	}
	if len(ends) != 2 {
		p.Fail(n, expected, "%s has %d regions", s.Verb, len(ends))
		return
	}
	s.Target, _ = p.Text(ends[0], string(s.Verb), expected)
	s.Other, _ = p.Text(ends[1], string(s.Verb), expected)
	if s.Target == s.Other && s.Target != "" {
		p.Fail(ends[1], expected, "%s names %s twice", s.Verb, s.Target)
	}
}

// wait reads a duration, or {until: CONDITION, by: REGION, within: 30s}.
func (p *parser) wait(s *Step, n *yaml.Node) {
	if n.Kind != yaml.MappingNode {
		s.For = p.duration(n, "wait", 0)
		return
	}
	m := p.Fields(n, "wait", "until", "by", "within")
	if u, ok := p.Need(n, m, "wait", "until", strings.Join(conditions, " | ")); ok {
		until, _ := p.Choice(u, "wait.until", conditions...)
		s.Until = Condition(until)
		if s.Until == Sent && (p.load == nil || !p.load.Events) {
			p.Fail(u, "a load with events: true before it", "nothing is sent yet")
		}
		if s.Until == Translated && !p.consumes {
			p.Fail(u, "consume before it", "there is no consumer group yet")
		}
		if s.Until == Written && p.load == nil {
			p.Fail(u, "a load before it", "nothing is written yet")
		}
	}
	s.Within = p.duration(m["within"].Value, "wait.within", defaultWithin)
	if b := m["by"]; b.Given() {
		s.By, _ = p.Text(b.Value, "wait.by", "a region")
		if s.Until != Owned && s.Until != "" {
			p.Fail(b.Key, "by with until: owned only", "wait.by has no meaning with until: %s", s.Until)
		}
	}
}

func (p *parser) begin(s *Step, step, n *yaml.Node) {
	m := p.Fields(n, "load", "values", "counters", "events", "rate", "emit")
	if n.Kind != yaml.MappingNode {
		return
	}
	if v := m["values"]; v.Given() {
		s.Load.Values, _ = p.Choice(v.Value, "load.values", "quorum", "region")
	}
	for name, to := range map[string]*bool{"counters": &s.Load.Counters, "events": &s.Load.Events} {
		if f := m[name]; f.Given() {
			if *to = f.Value.Value == "true"; f.Value.ShortTag() != "!!bool" {
				p.Fail(f.Value, "true or false", "load.%s is %s", name, strict.KindOf(f.Value))
			}
		}
	}
	if f := m["emit"]; f.Given() {
		p.emit(f, s.Load)
	}
	s.Load.Rate = p.whole(m["rate"], "load.rate", 1, MaxRate, defaultRate)
	if len(s.Load.kinds()) == 0 {
		p.Fail(n, "values: quorum, values: region, counters: true or events: true", "load writes nothing")
	}
	if p.load != nil {
		p.Fail(step, "one load", "there is a load already")
	}
	p.load = &s.Load
}

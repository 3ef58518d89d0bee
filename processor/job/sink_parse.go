package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// maxTarget bounds the Target of a sink: it is part of the outlet's name, which shards store.
const maxTarget = 1024

// sinkItem is an item of emit.sinks.
type sinkItem struct {
	node *yaml.Node
	what string
	kind *sinks.Kind
	// The options that all kinds have are not among the fields, which the kind reads.
	fields, early, from, unreachable strict.Pair
}

func (i sinkItem) path(option string) string { return i.what + "." + i.kind.Name + "." + option }

// option returns the text of one of the fields, or "".
func (i sinkItem) option(name string) string { return sinkOption(i.fields.Value, name) }

func sinkOption(fields *yaml.Node, name string) string {
	return cmp.Or(memberOf(fields, name), new(yaml.Node)).Value
}

// with returns the sink with one more field.
func (i sinkItem) with(name, value string) sinkItem {
	n := *i.fields.Value
	for _, text := range []string{name, value} {
		n.Content = append(slices.Clip(n.Content), &yaml.Node{Kind: yaml.ScalarNode, Value: text, Line: n.Line, Column: n.Column})
	}
	i.fields.Value = &n
	return i
}

// cut takes an option out of the fields.
func (i *sinkItem) cut(name string) strict.Pair {
	n := *i.fields.Value
	for at := 0; n.Kind == yaml.MappingNode && at+1 < len(n.Content); at += 2 {
		if members := n.Content; members[at].Value == name {
			n.Content = slices.Concat(members[:at], members[at+2:])
			i.fields.Value = &n
			return strict.Pair{Key: members[at], Value: members[at+1]}
		}
	}
	return strict.Pair{}
}

// sinks reads emit.sinks. saysFrom says that the file has emit.from.
func (p *parser) sinks(n *yaml.Node, saysFrom bool) {
	var items []sinkItem
	for i, item := range p.Items(n, "emit.sinks", "a list such as [{kafka: {topic: out}}]") {
		if i == MaxSinks {
			p.Fail(item, "", "more than %d sinks", MaxSinks)
			break
		}
		items = append(items, p.sinkItems(item, fmt.Sprintf("emit.sinks[%d]", i))...)
	}
	p.topicWriters(lists.Filter(items, func(i sinkItem) bool { return i.kind.Name == sinks.KafkaKind }), saysFrom)
	for _, item := range items {
		p.sink(item)
	}
	plan.WaitForAppends(&p.job.Plan.Emit)
}

// sinkItems returns a sink for each kind that an item names. Only one is valid.
func (p *parser) sinkItems(n *yaml.Node, what string) (items []sinkItem) {
	names := lists.Map(sinks.Kinds, func(k *sinks.Kind) string { return k.Name })
	slices.Sort(names)
	m := p.Fields(n, what, names...)
	if len(m) != 1 && n.Kind == yaml.MappingNode && len(n.Content) != 2 {
		p.Fail(n, "one of "+strings.Join(names, ", "), "%s specifies %d sink types", what, len(m))
	}
	for _, name := range names {
		if m[name].Given() {
			item := sinkItem{node: n, what: what, kind: sinks.Named(name), fields: m[name]}
			item.early, item.from, item.unreachable = item.cut("early"), item.cut("from"), item.cut("unreachable")
			items = append(items, item)
		}
	}
	return items
}

// sink adds a sink to the job.
func (p *parser) sink(item sinkItem) {
	s := p.parseSink(p.withDefaults(item))
	if s == nil {
		return
	}
	p.job.Plan.Emit.Sinks = append(p.job.Plan.Emit.Sinks, s)
	p.early(item.early, item.node, item.path("early"), s)
	p.sinkWriters(item, s)
	p.sinkWaits(item, s)
}

// parseSink reads a sink with the parser of its kind. It returns nil if the job can't have it.
func (p *parser) parseSink(item sinkItem) sinks.Sink {
	j, n, what := p.job.forSinks(), item.node, item.what
	j.Columns, j.EveryRegion = p.sinkColumns, p.fromEveryRegion(item)
	bound, hides := lists.Find(p.job.valueNames(), plan.IsBound)
	switch s := item.kind.Parse(sinkField{p, n, what, item.kind.Name, item.fields}, j); {
	case s == nil:
	case hides && (sinks.TraitsOf(s).Flat == nil || slices.ContainsFunc(sinks.TraitsOf(s).Flat.Columns, sinks.FlatColumn.IsBound)):
		p.Fail(n, "another name for it, or a sink with a form", "%s is computed here, and sinks get the %[1]s of each row's own window", bound)
	case len(s.Target()) > maxTarget:
		p.Fail(n, fmt.Sprintf("at most %d bytes", maxTarget), "the target of %s has a name of %d bytes", what, len(s.Target()))
	case !item.kind.SharesOutlet && slices.Contains(p.job.Plan.Emit.Outlets(), sinks.OutletOf(s)):
		p.Fail(n, "each target once", "%s writes to %s, as an earlier sink does", what, sinks.OutletOf(s))
	case slices.ContainsFunc(p.job.Plan.Emit.Sinks, func(other sinks.Sink) bool { return other.Kind() == s.Kind() && other.Target() == s.Target() }):
		p.unfit(n, "each topic once", "%s writes to topic %s, as an earlier sink does, so it would get every row twice", what, s.Target())
		return s // a job that runs so must still load
	default:
		return s
	}
	return nil
}

// boundsOf has sinks.Job.Bounds for each kind of windows.
var boundsOf = map[keyspace.WindowKind][][]string{
	keyspace.Tumbling:   {{sinks.WindowStart}, {sinks.WindowEnd}},
	keyspace.Hopping:    {{sinks.WindowStart}, {sinks.WindowEnd}},
	keyspace.Cumulative: {{sinks.WindowEnd}},
	keyspace.Session:    {{sinks.WindowStart, sinks.WindowEnd}},
}

// forSinks returns what a kind of sink may know of the job, without Columns and EveryRegion.
func (j *draft) forSinks() *sinks.Job {
	s := &sinks.Job{Name: j.Plan.Name, Keys: j.publicKey(), Values: j.valueNames(), Members: rowMembers, Staged: j.Plan.Revises(),
		Sources: lists.Map(j.Sources(), func(in plan.Input) string { return in.Topic }), RowInNames: j.terms.stored.RowInNames, HashedKeys: j.terms.stored.HashedKeys}
	s.Selects = len(j.Inputs) > 0 && len(j.Key) > len(j.Inputs[0].Key)
	s.Expires = j.Plan.TTL > 0
	s.Written = j.Plan.Outward.Written
	s.TextJSON = j.Plan.Outward.JSONColumns == sinks.JSONAsText
	if j.hidesMembers() {
		s.Hidden = j.Plan.Outward.Hidden
	}
	s.Bounds = boundsOf[j.Window.Kind]
	if s.Staged {
		s.Members = slices.Concat(rowMembers, stagedMembers)
	}
	if j.Plan.Fold != nil {
		s.Values, s.Members = lists.Map(j.Plan.Fold.Gives, func(c plan.Column) string { return c.Name }), foldRowMembers
	}
	return s
}

// sinkColumns implements sinks.Job.Columns.
func (p *parser) sinkColumns() []sinks.Column {
	if len(p.Errs) > 0 || len(p.job.Inputs) == 0 {
		return nil
	}
	return sinkColumnsOf(slices.Concat(p.job.publicKeyColumns(), p.job.ValueColumns()))
}

// sinkField implements sinks.Field over the nodes of a file.
type sinkField struct {
	p          *parser
	parent     *yaml.Node
	parentPath string
	name       string
	strict.Pair
}

func (f sinkField) Name() string               { return f.name }
func (f sinkField) Path() string               { return strings.TrimPrefix(f.parentPath+"."+f.name, ".") }
func (f sinkField) Shorten(text string) string { return strict.Shorten(text) }

// alone returns the parent's members as far as the field knows them.
func (f sinkField) alone() map[string]strict.Pair { return map[string]strict.Pair{f.name: f.Pair} }

func (f sinkField) Require(expected string) bool {
	_, given := f.p.Need(f.parent, f.alone(), f.parentPath, f.name, expected)
	return given
}

func (f sinkField) Fields(known ...string) map[string]sinks.Field {
	given, all := f.p.Fields(f.Value, f.Path(), known...), map[string]sinks.Field{}
	for _, name := range known {
		all[name] = sinkField{f.p, f.Value, f.Path(), name, given[name]}
	}
	return all
}

func (f sinkField) Members(expected string) []sinks.Field {
	return lists.Map(f.p.Pairs(f.Value, f.Path(), expected), func(m strict.Pair) sinks.Field {
		return sinkField{f.p, f.Value, f.Path(), m.Key.Value, m}
	})
}

func (f sinkField) Text(expected string) (string, bool) { return f.p.Text(f.Value, f.Path(), expected) }
func (f sinkField) Choice(allowed ...string) string     { return f.p.choice(f.Pair, f.Path(), allowed...) }
func (f sinkField) Topic() string                       { return f.p.writtenTopic(f.parent, f.alone(), f.parentPath) }

func (f sinkField) IsMapping() bool { return f.Value.Kind == yaml.MappingNode }

func (f sinkField) Texts(expected string) (texts []string) {
	for _, item := range f.p.Items(f.Value, f.Path(), "a list with "+expected) {
		if text, ok := f.p.Text(item, f.Path(), expected); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

func (f sinkField) Flag() (set bool) {
	if f.Given() && f.Value.Decode(&set) != nil {
		f.Fail("true or false", "%s is %q", f.Path(), f.Shorten(f.Value.Value))
	}
	return set
}

func (f sinkField) Whole(least, most int64) int64 {
	n, _ := f.p.Whole(f.Value, f.Path(), least, most)
	return n
}

func (f sinkField) Duration(least, most int64) int64 {
	ms, _ := f.p.Duration(f.Value, f.Path(), least)
	if ms > most {
		f.Fail("at most "+strict.FormatDuration(most), "%s is %s", f.Path(), strict.FormatDuration(ms))
	}
	return ms
}

func (f sinkField) Fail(expected, format string, args ...any) {
	f.p.Fail(f.Value, expected, format, args...)
}

func (f sinkField) FailAtName(expected, format string, args ...any) {
	f.p.Fail(f.Key, expected, format, args...)
}

func (f sinkField) Unfit(expected, format string, args ...any) {
	f.p.unfit(f.Value, expected, format, args...)
}

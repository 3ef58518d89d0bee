package migrate_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/migrate/retired"
	"github.com/watershed-db/watershed/processor/plan"
)

// storedJob is a generation as a shard of jepsen/fixtures has it, with the layout that its release gave it.
type storedJob struct{ Name, Pins, File, Layout string }

func (s storedJob) pins() []job.Pinned {
	return lists.Map(strings.Fields(s.Pins), func(pin string) job.Pinned {
		name, number, _ := strings.Cut(pin, "/")
		version, _ := strconv.Atoi(number)
		return job.Pinned{Name: name, Version: uint16(version)}
	})
}

// storedJobs returns the jobs of each release.
func storedJobs(t *testing.T) (jobs map[string][]storedJob) {
	t.Helper()
	text, err := os.ReadFile("testdata/stored.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &jobs)
	}
	if err != nil || len(jobs["0.7.0"]) == 0 {
		t.Fatalf("%d releases have jobs: %v", len(jobs), err)
	}
	return jobs
}

func TestStoredJobsKeepTheirLayouts(t *testing.T) {
	for release, jobs := range storedJobs(t) {
		for _, stored := range jobs {
			p, err := job.Load(stored.Name, []byte(stored.File), stored.pins())
			if err != nil {
				t.Errorf("%s of %s: %v", stored.Name, release, err)
			} else if got := layoutOf(p, stored.pins()); got != stored.Layout {
				t.Errorf("%s of %s has the layout\n%swant\n%s", stored.Name, release, got, stored.Layout)
			}
		}
	}
}

// Any retired rule keeps a region from being upgraded node by node.
func TestRetiredRulesConcernOnlyTheJobsThatRanByThem(t *testing.T) {
	rulesOf := func(stored storedJob) string {
		return strings.Join(lists.Map(retired.Rules([]byte(stored.File), stored.pins()), func(r retired.Rule) string { return r.Pin }), " ")
	}
	jobs := storedJobs(t)
	for _, stored := range jobs["0.7.0"] {
		if got := rulesOf(stored); got != "" {
			t.Errorf("%s of 0.7.0 has the retired rules %s", stored.Name, got)
		}
	}
	for _, c := range []struct{ release, name, want string }{
		{"0.3.0", "costs", "notes table database_types large_rows event_watermark delivery computed_select"},
		{"0.3.0", "paid", "large_rows late_by_result delivery busy_key"},
		{"0.4.0", "bulk", "large_rows stateless delivery"},
		{"0.5.0", "lengths", "large_rows open_windows"},
		{"0.5.0", "tiers", "database_types large_rows sorted_slots sorted_sketches"},
		{"0.6.0", "costs", "database_types"},
		{"0.6.0", "paid", ""},
		{"0.6.0", "pairs", ""},
	} {
		stored, _ := lists.Find(jobs[c.release], func(s storedJob) bool { return s.Name == c.name })
		if got := rulesOf(stored); got != c.want || stored.File == "" {
			t.Errorf("%s of %s has the retired rules %q, want %q", c.name, c.release, got, c.want)
		}
	}
}

func TestAQuotientIsFoundWhereverAJobComputesWithIt(t *testing.T) {
	const (
		source = "sources: [{topic: t, format: json, key: [k], "
		counts = "aggregates: {n: count()}}], window: {global: true}"
	)
	for where, text := range map[string]string{
		"an aggregate": source + `time: ts, aggregates: {n: 'sum(X)'}}], window: {global: true}`,
		"a filter":     source + `time: ts, where: 'X > 1', ` + counts,
		"a time":       source + `time: {of: 'int(round(X))'}, ` + counts,
		"the items":    source + `time: ts, explode: {of: 'list(X)'}, ` + counts,
		"a function":   source + `time: ts, process: {call: p.f, version: 1, takes: {a: float}, with: {a: 'X'}, gives: {k: int}}, ` + counts,
		"a fold": source + `time: ts, takes: {a: float}, with: {a: 'X'}}], fold: {call: p.f, version: 1, gives: {n: int}},
			emit: {sinks: [{kafka: {topic: out}}]}`,
	} {
		for _, c := range []struct {
			expression string
			began      uint32
			want       bool
		}{{"decimal(x, 2) / 3 * 3", 12, true}, {"decimal(x, 2) / 3 * 3", 13, false}, {"decimal(x, 2) * 3", 12, false}} {
			file, pins := []byte("{name: j, "+strings.ReplaceAll(text, "X", c.expression)+"}"), migratetest.PinsAt(c.began)
			if _, err := job.Load("j", file, pins); err != nil {
				t.Errorf("%s: %v", where, err)
			}
			if got := slices.ContainsFunc(retired.Rules(file, pins), func(r retired.Rule) bool { return r.Pin == "quotients" }); got != c.want {
				t.Errorf("%s with %s, of format %d: got %t", where, c.expression, c.began, got)
			}
		}
	}
}

func TestAMigratedJobIsToldWhatItMayHaveWrongAndWhatItKeeps(t *testing.T) {
	jobs := storedJobs(t)
	for _, c := range []struct {
		release, name, kept, warning string
		affectsCells                 bool
	}{
		{"0.3.0", "costs", "partition_times whole_rows untyped_numbers", "`watershed job replay costs --switch --at earliest`", true},
		{"0.3.0", "levels", "", "rows from before the upgrade may be wrong: a whole number that CSV writes as 5.0", true},
		{"0.3.0", "totals", "", "", false},
		{"0.7.0", "costs", "", "", false},
	} {
		stored, _ := lists.Find(jobs[c.release], func(s storedJob) bool { return s.Name == c.name })
		p, err := job.Load(stored.Name, []byte(stored.File), stored.pins())
		if err != nil {
			t.Fatal(err)
		}
		kept, warning := strings.Join(retired.Kept(p), " "), strings.Join(retired.Warnings(p), "")
		if kept != c.kept || !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") || retired.AffectCells(p) != c.affectsCells {
			t.Errorf("%s of %s keeps %q, has other cells: %t, and is warned: %s", c.name, c.release, kept, retired.AffectCells(p), warning)
		}
	}
}

func TestAFieldNamedNullStaysAField(t *testing.T) {
	const file = `{name: j, window: {global: true}, derive: {d: 'null'}, sources: [{topic: t, format: json, time: ts,
		key: {k: 'null'}, where: 'a.null != "null" && null > 0', aggregates: {n: count()}}]}`
	for format, want := range map[uint32][]string{1: {"null", "a.null null", ""}, 7: {"null", "a.null", ""}, 8: {"", "a.null", ""}} {
		p, err := job.Load("j", []byte(file), migratetest.PinsAt(format))
		if err != nil {
			t.Fatal(err)
		}
		in := p.Sources()[0]
		got := lists.Map([]*expr.Program{in.Key[0], in.Where, p.Last().Aggregation().Derived[0].Program}, func(p *expr.Program) string {
			return strings.Join(lists.Map(expr.Tree(p).Fields(), func(f *expr.Node) string { return f.Name }), " ")
		})
		if !slices.Equal(got, want) {
			t.Errorf("a job of format %d reads %q, want %q", format, got, want)
		}
	}
}

func TestAFieldNamedLikeTheRecordsKeyStaysInTheValue(t *testing.T) {
	const file = "{name: j, window: {global: true}, sources: [{topic: t, format: json, time: ts, key: [$key], aggregates: {n: count()}}]}"
	for format, want := range map[uint32]plan.Own{1: 0, 6: plan.OwnKey} {
		pins := migratetest.PinsAt(format)
		if format == 1 {
			pins = append(pins, job.Pinned{Name: "expression", Version: 1})
		}
		p, err := job.Load("j", []byte(file), pins)
		if err != nil {
			t.Fatal(err)
		}
		in := p.Sources()[0]
		if got := in.Fields[in.KeyFields[0]].Own; got != want || slices.Contains(retired.Kept(p), "value_fields") != (want == 0) {
			t.Errorf("a job of format %d reads %v, want %v, and keeps %q", format, got, want, retired.Kept(p))
		}
	}
}

// Values of different kinds compare by their kinds, so a number would never replace a stored text in max.
func TestAMaximumThatHoldsTextsGoesOnWithTexts(t *testing.T) {
	for _, c := range []struct {
		source, kept string
		last         uint32 // the format of the last release that stored texts
		value        crdt.Value
	}{
		{"format: csv, time: ts", "text_extremes", 1, crdt.Raw("10")},
		{"format: json, envelope: debezium, time: ts", "text_decimals", 6, crdt.Text("10")},
	} {
		file := "{name: j, window: {global: true}, sources: [{topic: t, " + c.source + ", key: [k], aggregates: {m: max(v)}}]}"
		for format, want := range map[uint32]crdt.Value{c.last: crdt.Text("10"), 12: crdt.Int(10)} {
			pins := migratetest.PinsAt(format)
			if format == 1 {
				pins = append(pins, job.Pinned{Name: "aggregate.max", Version: 1})
			}
			p, err := job.Load("j", []byte(file), pins)
			if err != nil {
				t.Fatal(err)
			}
			got, err := p.Last().Aggregation().Aggregates[0].Arg.Eval(slices.Repeat([]crdt.Value{c.value}, len(p.Sources()[0].Fields)))
			if err == nil {
				got, err = crdt.Check(crdt.OpMax, got)
			}
			if err != nil || got != want || slices.Contains(retired.Kept(p), c.kept) != (format == c.last) {
				t.Errorf("%s, begun in format %d: max takes %v, %v, and the job keeps %q", c.source, format, got, err, retired.Kept(p))
			}
		}
	}
}

// layoutOf describes what the bytes of a job's state and of its sinks depend on. Later stages are fed again, so their slots are left out.
func layoutOf(p *plan.Plan, pins []job.Pinned) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintln(&b, strings.TrimSpace(fmt.Sprintf(format, args...))) }
	retention := strconv.FormatInt(p.Retention, 10)
	if p.Retention == plan.Forever {
		retention = "forever"
	}
	line("%v, retention %s, ttl %d %s", job.ShardsOf(pins, 2), retention, p.TTL,
		flags{"autoscales": p.Autoscales, "forgets deletes": p.ForgetsDeletes, "regional": p.Scope.Regional, "plain keys": p.Outward.PlainKeys})
	for _, s := range p.Stages {
		k := s.Keys()
		line("stage %d: %s %d/%d, key %s, values %s %s", s.Number, s.Window.Kind, s.Window.Size, s.Window.Every, columnsOf(s.KeyColumns()), columnsOf(s.ValueColumns()),
			flags{"named": k.Named, "grouped": k.Grouped, "dated": k.Dated, "by source": k.BySource, "by group": k.ByGroup, "placed": k.Placed != 0})
		if s.ReadsTopics() {
			cells := s.Cells()
			line("cells under %q: %s %d, lateness %d, %v %v %s", s.Prefix, cells.Window.Kind, cells.Window.Size, cells.Lateness, cells.Schema.Ops, cells.Schema.Params,
				flags{"spans": cells.Schema.Spans})
		}
	}
	for _, in := range p.Sources() {
		line("source %s: %s, key %v %s", in.Topic, in.Format, lists.Map(in.Key, func(k *expr.Program) string { return expr.Tree(k).Canon() }),
			flags{"table": in.Table, "own times": plan.HasOwnTimes(&in), "patches": in.Patches, "sweeps": in.FollowsSweeps, "rebuilds": in.FollowsRebuilds,
				"ranks revisions": in.RanksRevisions, "orders revisions": in.OrdersRevisions, "unique rows": in.UniqueRows,
				"connect": in.Connect, "decimals": in.KeepsDecimals})
	}
	for _, s := range p.Emit.Sinks {
		line("sink %s %s: %s %s", s.Kind(), s.Target(), formOf(s), flags{"from every region": p.Emit.FromEveryRegion(sinks.OutletOf(s))})
	}
	return b.String()
}

func columnsOf(columns []plan.RowColumn) []string {
	return lists.Map(columns, func(c plan.RowColumn) string { return c.Name + ":" + c.Type.String() })
}

func formOf(s sinks.Sink) string {
	flat := sinks.TraitsOf(s).Flat
	if flat == nil {
		return sinks.RowsForm
	}
	describe := func(c sinks.FlatColumn) string { return c.Name + ":" + c.TypeName() }
	return fmt.Sprintf("key %s, columns %s %s", lists.Map(flat.Key, describe), lists.Map(flat.Columns, describe),
		flags{"upsert": flat.Upsert, "rejects corrections": flat.RejectsCorrections, "inherits keys": flat.InheritsKeys(), "documents": flat.Documents})
}

// flags prints the names of those that are set.
type flags map[string]bool

func (f flags) String() string {
	set := lists.Filter(lists.SortedKeys(f), func(name string) bool { return f[name] })
	if len(set) == 0 {
		return ""
	}
	return "(" + strings.Join(set, ", ") + ")"
}

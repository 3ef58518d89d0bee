package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/migrate"
	"github.com/watershed-db/watershed/processor/plan"
)

const (
	countsJob = "name: a\nsources: [{topic: s, format: json, time: at, key: [k], aggregates: {n: count()}}]\n"
	minuteJob = countsJob + "window: {tumbling: 1m}\n"
	totalsJob = countsJob + "window: {global: true, every: 1s}\n"
	filterJob = "name: a\nsources: [{topic: s, format: json, time: at}]\nselect: {k: k}\n"
	changeJob = "name: a\nsources: [{topic: s, format: json, table: true, envelope: upsert, key: [k]}]\nselect: {n: n}\n"
)

// rulesOf describes who writes each sink, and how.
func rulesOf(p *plan.Plan) string {
	return strings.Join(lists.Map(p.Emit.Sinks, func(s sinks.Sink) string {
		t, outlet := sinks.TraitsOf(s), sinks.OutletOf(s)
		rules := map[string]bool{"every-region": p.Emit.FromEveryRegion(outlet), "upsert": t.Flat != nil && t.Flat.Upsert, "append": sinks.Appends(s),
			"reject": t.Once, "wait": p.Emit.Waits || p.DeliveryOf(outlet).Waits}
		return fmt.Sprint(lists.Filter(lists.SortedKeys(rules), func(name string) bool { return rules[name] }))
	}), "")
}

// storedAt returns the plan of a file with some pins, or without them that of a new job, as a shard loads it.
func storedAt(t *testing.T, file string, pins []Pinned) *plan.Plan {
	t.Helper()
	p, err := Load("a.yaml", []byte(file), pins)
	if pins == nil {
		p, err = LoadJob("a.yaml", []byte(file))
	}
	if err == nil {
		p, err = Load("a.yaml", p.File, PinsOf(p))
	}
	if err != nil {
		t.Fatal(file, err)
	}
	return p
}

// The pins of format 19, without and with edition 2027.
var ofFormat19, ofEdition = pinsAt(19), WithPin(pinsAt(19), migrate.EditionPin, true)

func TestAStoredJobKeepsTheDefaultsThatItBeganWith(t *testing.T) {
	const table = "}}, {postgres: {target: db, table: t"
	for _, c := range []struct{ job, emit, sink, earlier, current string }{
		{minuteJob, "", table, "[][]", "[every-region upsert][]"},
		{minuteJob + "edition: 2027\n", "", "", "[every-region upsert]", "[every-region upsert]"},
		{minuteJob + "scope: region\n", "", "", "[every-region]", "[every-region]"},
		{minuteJob, "from: owner,", "", "[]", "[]"},
		{minuteJob, "from: every-region,", ", from: owner" + table, "[][every-region]", "[][every-region]"},
		{minuteJob, "", ", form: rows", "[]", "[every-region]"},
		{minuteJob, "", ", format: protobuf", "[]", "[every-region]"},
		{minuteJob, "", ", form: upsert" + table, "[every-region upsert][]", "[every-region upsert][]"},
		{minuteJob, "", ", form: append" + table, "[append wait][wait]", "[append every-region reject wait][]"},
		{minuteJob, "", ", form: append, early: true", "[append wait]", "[append every-region wait]"},
		{totalsJob, "", ", form: append", "[append wait]", "[append every-region wait]"},
		{filterJob, "", "", "[]", "[append every-region reject wait]"},
		{changeJob, "", "", "[]", "[every-region]"},
	} {
		file := fmt.Sprintf("%semit: {%s sinks: [{kafka: {topic: out%s}}]}", c.job, c.emit, c.sink)
		earlier, current := storedAt(t, file, ofFormat19), storedAt(t, file, nil)
		if rulesOf(earlier) != c.earlier || rulesOf(current) != c.current || rulesOf(storedAt(t, file, ofEdition)) != c.current {
			t.Errorf("%s\nhas %s as a stored job and %s as a new one, want %s and %s", file, rulesOf(earlier), rulesOf(current), c.earlier, c.current)
		}
		if earlier.Meaning() != storedAt(t, file, ofEdition).Meaning() || earlier.Autoscales != strings.Contains(file, "edition") || !current.Autoscales {
			t.Errorf("%s\nhas another meaning or parallelism", file)
		}
	}
}

func TestPartialRowsAreAppendedOnceUnlessAStoredJobHasAppendedTheirCorrections(t *testing.T) {
	const file = minuteJob + "emit: {unreachable: {partial: 1s}, sinks: [{kafka: {topic: out, form: append}}]}"
	got := rulesOf(storedAt(t, file, ofFormat19)) + rulesOf(storedAt(t, file, ofEdition)) + rulesOf(storedAt(t, file, nil))
	if want := "[append][append every-region][append every-region reject]"; got != want {
		t.Errorf("the stored jobs and a new one have %s, want %s", got, want)
	}
}

func TestOnlyAStoredFileMayAskForTheEarlierDefaults(t *testing.T) {
	const file = "edition: none\n" + minuteJob + "emit: {sinks: [{kafka: {topic: out}}]}"
	if got := rulesOf(storedAt(t, file, ofFormat19)); got != "[]" {
		t.Errorf("the stored job has %s", got)
	}
	if _, err := LoadJob("a.yaml", []byte(file)); !strings.Contains(fmt.Sprint(err), `a.yaml:1:10: edition "none" is not supported; expected no edition, and`) {
		t.Error(err)
	}
}

func TestAFilesSinkGetsABatchEachMinuteByDefault(t *testing.T) {
	for _, c := range []struct {
		pins    []Pinned
		options string
		every   int64
	}{{ofFormat19, "", 10_000}, {ofEdition, "", 60_000}, {nil, "", 60_000}, {nil, ", every: 1s", 1000}} {
		p := storedAt(t, totalsJob+"emit: {sinks: [{files: {target: lake"+c.options+"}}]}", c.pins)
		if got := p.Emit.Every(p.Emit.Outlets()[0]); got != c.every {
			t.Errorf("a batch every %d ms, want %d", got, c.every)
		}
	}
}

func TestAChangedFileKeepsTheTopicsOfItsRunningJob(t *testing.T) {
	file := func(job, sinks string) string { return job + "emit: {sinks: [{kafka: {topic: " + sinks + "}}]}" }
	for name, c := range map[string]struct {
		pins                  []Pinned
		before, changed, want string
	}{
		"rows of the owner":         {ofFormat19, file(minuteJob, "out"), file(totalsJob, "out"), "[]"},
		"a second topic":            {ofFormat19, file(minuteJob, "out"), file(minuteJob, "out}}, {kafka: {topic: new"), "[][]"},
		"a second topic of upserts": {ofFormat19, file(minuteJob, "out"), file(minuteJob, "out}}, {kafka: {topic: new, form: upsert"), "only the owner region writes topic out"},
		"the same, as asked for":    {ofFormat19, file(minuteJob, "out"), file(minuteJob, "out, from: every-region}}, {kafka: {topic: new, form: upsert"), "[every-region][every-region upsert]"},
		"another topic":             {ofFormat19, file(minuteJob, "out"), file(minuteJob, "new"), "[every-region upsert]"},
		"a writer that is named":    {ofFormat19, file(minuteJob, "out"), file(minuteJob, "out, from: every-region"), "[every-region]"},
		"a form that is named":      {ofFormat19, file(minuteJob, "out"), file(minuteJob, "out, form: upsert"), "[every-region upsert]"},
		"appended corrections":      {ofFormat19, file(minuteJob, "out, form: append"), file(minuteJob, "out, form: append"), "[append wait]"},
		"appends that gain a key":   {nil, file(filterJob, "out"), file(minuteJob, "out"), "[append every-region reject wait]"},
		"upserts that lose it":      {nil, file(minuteJob, "out"), file(changeJob, "out"), "keep their form upsert"},
	} {
		anew := storedAt(t, c.changed, nil)
		changed, _ := LoadJob("a.yaml", []byte(c.changed))
		kept, err := KeepTopics("a.yaml", changed, storedAt(t, c.before, c.pins))
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		if got := rulesOf(storedAt(t, string(kept.File), nil)); got != c.want || (KeptTopics(kept, anew) == nil) != (got == rulesOf(anew)) {
			t.Errorf("%s: %s, want %s; the warnings are %q", name, got, c.want, KeptTopics(kept, anew))
		}
	}
}

func TestTheRulesOfASinkAreChecked(t *testing.T) {
	for options, mistake := range map[string]string{
		"from: owner": "", "form: rows": "", "form: upsert": "", "unreachable: wait": "",
		"from: all":                 "every-region",
		"unreachable: partial":      "wait",
		"from: owner, form: upsert": "upserts can't come from the owner",
		"form: rows, key: [k]":      "only for flat rows",
		"from: owner}}, {kafka: {topic: b, from: every-region": "differ in from",
	} {
		_, err := LoadJob("a.yaml", []byte(minuteJob+"emit: {sinks: [{kafka: {topic: out, "+options+"}}]}"))
		if (err == nil) != (mistake == "") || !strings.Contains(fmt.Sprint(err), mistake) {
			t.Errorf("%s: got %v, want %q", options, err, mistake)
		}
	}
}

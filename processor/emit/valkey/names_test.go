package valkey

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/jepsen/valkey"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	accounts = "sources: [{topic: a, format: json, table: true, envelope: upsert, key: [id]}], select: {n: n}"
	ranking  = `stages: {top: {sources: [{topic: a, format: json, time: ts, key: [city], aggregates: {best: "topn(n, n, 2)"}}],
		window: {tumbling: 1m}}}, sources: [{stage: top, explode: best}], `
	places = ranking + "select: {city: city, n: best}"
)

var addressed, rowInNames = plan.Stored{}, plan.Stored{RowInNames: true}

// storedSpec returns the spec of a job with one of those.
func storedSpec(t *testing.T, stored plan.Stored, body string) emit.Spec {
	t.Helper()
	file := "{name: p, " + strings.ReplaceAll(body, "\t", " ") + ", emit: {sinks: [{valkey: {target: cache}}]}}"
	j, err := job.Begin("test.yaml", []byte(file), stored)
	must(t, err)
	j, err = job.Load("test.yaml", []byte(file), job.PinsOf(j))
	must(t, err)
	spec := specOf(t, minutes, "")
	spec.Stage, spec.Sinks, spec.Shards = j.Last(), j.Emit.Sinks, 2
	return spec
}

func TestASelectsRowsAreNamedByWhatAReaderKnows(t *testing.T) {
	for body, pattern := range map[string]string{
		accounts: "p:<id>",
		places:   "p:<city>:<$rank>",
		ranking + "select: {place: $rank, town: city}":                             "p:<town>:<place>",
		ranking + "select: {place: $rank}":                                         "p:<row>",
		"sources: [{topic: a, format: json, time: ts, key: [id]}], select: {n: n}": "p:<id>:<row>",
	} {
		spec := storedSpec(t, addressed, body)
		warned := slices.ContainsFunc(spec.Stage.Plan.Review.Warnings, func(w string) bool { return strings.Contains(w, "valkey") })
		if got := newLayout(spec).pattern(); got != pattern || warned != strings.HasSuffix(pattern, "<row>") {
			t.Errorf("%s: the names are %s, want %s; warned: %t", body, got, pattern, warned)
		}
		if got := newLayout(storedSpec(t, rowInNames, body)).pattern(); !strings.HasSuffix(got, ":<row>") {
			t.Errorf("%s: a running job's names have become %s", body, got)
		}
	}
	next := emittest.Successor(storedSpec(t, addressed, places), storedSpec(t, addressed, ranking+"select: {n: best}").Stage)
	if err := New(nil).Fit(t.Context(), next); !errors.Is(err, emit.ErrShape) {
		t.Errorf("a generation with other names may share the prefix: %v", err)
	}
}

func TestOnlyQuotesAndBackslashesAreEscapedInNewSinks(t *testing.T) {
	const text = "\t:\u00a0\U0001fae9" // the last character is newer than Unicode 15.0
	for under, name := range map[plan.Stored]string{rowInNames: `"\t:\u00a0\U0001fae9\"\\"`, addressed: `"` + text + `\"\\"`} {
		if got := newLayout(storedSpec(t, under, accounts)).appendMember(nil, crdt.Text(text+`"\`), true); string(got) != name {
			t.Errorf("under %+v the member is %s, want %s", under, got, name)
		}
	}
}

// place returns a row of the job places.
func place(window, rank int, revision uint64) rows.Row {
	name := record.AppendRank(record.AppendOfWindow(nil, int64(window), 0, nil), rank)
	return emittest.Typed(window, revision, record.Text(name), crdt.Text("rome"), crdt.Int(1))
}

func TestARankingsPlacesAreReplacedAndRetractedAcrossShards(t *testing.T) {
	s := valkey.Serve(t)
	opener := openerOf(t, limitedURL(t, s, "p"))
	one := storedSpec(t, addressed, places)
	two := one
	two.Shard++
	must(t, emittest.Send(t, opener, one, "1", place(0, 1, 50), place(0, 2, 50)))
	must(t, emittest.Send(t, opener, two, "1", place(1, 1, 7), place(1, 2, 7)))
	want(t, s, "p:rome:1=7 p:rome:2=7")
	gone := place(1, 2, 8)
	gone.Hidden, gone.Values = true, nil
	must(t, emittest.Send(t, opener, two, "2", gone, gone))
	want(t, s, "p:rome:1=7 p:rome:2=50")
	for window := 2; window < 2+keptWindows; window++ {
		must(t, emittest.Send(t, opener, two, "3", place(window, 1, 9), place(window, 2, 9)))
	}
	for _, name := range []string{newLayout(one).swept(), string(newLayout(one).appendAlias(nil, new(place(0, 1, 50))))} {
		if s.Do(t, "EXISTS", name) != "0" {
			t.Errorf("%s outlives its rows", name)
		}
	}
}

func TestASwitchMovesAPlaceToAShardWithALowerEpoch(t *testing.T) {
	s := valkey.Serve(t)
	opener := openerOf(t, limitedURL(t, s, "p"))
	heir := storedSpec(t, addressed, regexp.MustCompile(`tumbling: \w+`).ReplaceAllString(places, "global: true"))
	former := heir
	former.Shard++
	former.Epoch++
	first := func(name int, revision uint64, hidden bool) rows.Row {
		row := place(name, 1, revision)
		row.Start, row.End, row.Hidden = crdt.MinTime, crdt.MaxTime, hidden
		return row
	}
	must(t, emittest.Send(t, opener, former, "1", first(0, 5, false)))
	must(t, emittest.Send(t, opener, heir, "1", first(1, 1007, false)))
	must(t, emittest.Send(t, opener, former, "2", first(0, 6, false), first(0, 1009, true)))
	want(t, s, "p:rome:1=1007")
}

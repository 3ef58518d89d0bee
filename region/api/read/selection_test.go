package read

import (
	"math"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/shard"
)

// minutes is a job with windows of a minute, and a key of two parts.
var minutes, _ = job.LoadJob("rides.yaml", []byte(`{name: rides, window: {tumbling: 1m},
  sources: [{topic: rides, format: json, time: ts, key: [city, zone], aggregates: {n: count()}}]}`))

func keyPart(name string, v crdt.Value) *watershedv1.KeyFilter {
	return &watershedv1.KeyFilter{Name: name, Value: apivalue.Of(v)}
}

func mustSelect(t *testing.T, in *watershedv1.Selection) *selection {
	t.Helper()
	s, err := newSelection(minutes.Last(), rowid.Secret{}, in)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestWrongSelectionsAreRefused(t *testing.T) {
	city := keyPart("city", crdt.Text("Basel"))
	nan := &watershedv1.KeyFilter{Name: "zone", Value: &watershedv1.Value{Kind: &watershedv1.Value_Float{Float: math.NaN()}}}
	for says, in := range map[string]*watershedv1.Selection{
		`"town" is not part of the key`: {Key: []*watershedv1.KeyFilter{keyPart("town", crdt.Null())}},
		"city is given more than once":  {Key: []*watershedv1.KeyFilter{city, city}},
		"NaN is not a valid key value":  {Key: []*watershedv1.KeyFilter{nan}},
		"more than 64 bits":             {Key: []*watershedv1.KeyFilter{keyPart("zone", crdt.Big("99999999999999999999"))}},
		"the limit is":                  {Seen: make([]*watershedv1.SourcePoint, MaxSeen+1)},
	} {
		if _, err := newSelection(minutes.Last(), rowid.Secret{}, in); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want InvalidArgument that says %s", err, says)
		}
	}
}

// A command line has only texts, so a text also selects the value that it spells, unless the filter is exact.
func TestATextSelectsWhatItSpells(t *testing.T) {
	for text, spelled := range map[string]crdt.Value{"7": crdt.Int(7), "1.5": crdt.Float(1.5), "true": crdt.Bool(true), "null": crdt.Null()} {
		for _, exact := range []bool{false, true} {
			zone := keyPart("zone", crdt.Text(text))
			zone.Exact = exact
			s := mustSelect(t, &watershedv1.Selection{Key: []*watershedv1.KeyFilter{zone}})
			wants := func(v crdt.Value) bool {
				return s.wants(&rows.Row{End: 60_000, KeyValues: []crdt.Value{crdt.Text("Basel"), v}})
			}
			if !wants(crdt.Text(text)) || wants(spelled) == exact || wants(crdt.Text("other")) {
				t.Errorf("%q, exact %t: selects the text %t, its value %t, another text %t", text, exact, wants(crdt.Text(text)), wants(spelled), wants(crdt.Text("other")))
			}
		}
	}
}

func TestADecimalSelectsItsKeyByAllDigits(t *testing.T) {
	j, err := job.LoadJob("j", []byte(`{name: j, window: {tumbling: 1m},
  sources: [{topic: t, format: json, time: ts, key: {id: "decimal(id, 2)"}, aggregates: {n: count()}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	for digits, next := range map[string]string{
		"9007199254740993.00": "9007199254740992.00", // an integer, though it is written as a float
		"0.30":                "0.31", "1234567890123456.78": "1234567890123456.80", "123456789012345678901234.00": "123456789012345678901235.00",
	} {
		key, _ := crdt.ParseDecimal(digits)
		other, _ := crdt.ParseDecimal(next)
		for _, filter := range []*watershedv1.Value{apivalue.Of(key), {Decimal: digits}, apivalue.Of(crdt.Text(digits))} {
			s, err := newSelection(j.Last(), rowid.Secret{}, &watershedv1.Selection{Key: []*watershedv1.KeyFilter{{Name: "id", Value: filter}}})
			if err != nil {
				t.Fatal(err)
			}
			wants := func(v crdt.Value) bool { return s.wants(&rows.Row{End: 60_000, KeyValues: []crdt.Value{v}}) }
			read := slices.ContainsFunc(s.keys, func(k []byte) bool { return slices.Equal(k, key.AppendKey(nil)) })
			if !wants(key) || wants(other) || !read {
				t.Errorf("%v selects %s: %t, and %s: %t; its key is read: %t", filter, digits, wants(key), next, wants(other), read)
			}
		}
	}
}

func TestOnlyAWholeKeySparesShards(t *testing.T) {
	const shards = 64
	city, zone := keyPart("city", crdt.Text("Basel")), keyPart("zone", crdt.Int(7))
	if got := mustSelect(t, &watershedv1.Selection{Key: []*watershedv1.KeyFilter{city}}).shards(keyspace.AllShards(shards)); len(got) != shards {
		t.Errorf("half a key is looked for in %d shards of %d", len(got), shards)
	}
	want := []keyspace.ShardID{keyspace.ShardOf(crdt.Int(7).AppendKey(crdt.Text("Basel").AppendKey(nil)), shards)}
	if got := mustSelect(t, &watershedv1.Selection{Key: []*watershedv1.KeyFilter{zone, city}}).shards(keyspace.AllShards(shards)); !slices.Equal(got, want) {
		t.Errorf("a whole key is looked for in shards %v, want %v", got, want)
	}
}

// A request bounds the starts of windows, and the store is read by their ends. Both must select the same windows.
func TestTheSpanHoldsTheWindowsThatStartInTheBounds(t *testing.T) {
	partial := plan.New(plan.Plan{Emit: plan.Emit{Partial: true}, Stages: []*plan.Stage{{Body: &plan.Windows{}}}})
	g := &shard.Generation{Plan: partial, Partial: 180_000}
	for _, c := range []struct {
		from, to int64
		closed   bool
		starts   []int64
	}{
		{60_000, 180_000, false, []int64{60_000, 120_000}},
		{60_001, 180_001, false, []int64{120_000, 180_000}},
		{60_001, 180_001, true, []int64{120_000}},
		{-60_000, 1, false, []int64{-60_000, 0}},
		{1, 60_000, false, nil},
	} {
		s := mustSelect(t, &watershedv1.Selection{FromMs: &c.from, ToMs: &c.to, Closed: c.closed})
		span := s.span(g.First())
		var read []int64
		for start := int64(-180_000); start < 360_000; start += 60_000 {
			row := &rows.Row{Start: start, End: start + 60_000}
			if row.End <= span.From || row.End > span.To {
				continue
			}
			if read = append(read, start); !s.wants(row) {
				t.Errorf("%+v: the window at %d is read, and not wanted", c, start)
			}
		}
		if !slices.Equal(read, c.starts) {
			t.Errorf("%+v: reads the windows at %v", c, read)
		}
	}
}

func TestTopKeepsTheGreatestOfEachWindowInKeyOrder(t *testing.T) {
	var got []string
	best := &topN{n: 2, held: new(gathered), out: func(r sortedRow) error {
		got = append(got, string(r.key))
		return nil
	}}
	for _, r := range []struct {
		end   int64
		key   string
		value crdt.Value
	}{
		{1, "a", crdt.Int(5)}, {1, "b", crdt.Null()}, {1, "c", crdt.Float(5)}, {1, "d", crdt.Big("99999999999999999999")},
		{2, "e", crdt.Null()}, {2, "f", crdt.Null()}, {2, "g", crdt.Int(-1)},
	} {
		if err := best.add(sortedRow{end: r.end, key: []byte(r.key), rank: r.value}); err != nil {
			t.Fatal(err)
		}
	}
	// Of equal values the lower key wins, and null ranks below everything.
	if err := best.flush(); err != nil || !slices.Equal(got, []string{"a", "d", "e", "g"}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestColumnsHaveTheirTypesAndSayWhetherTheWindowIsGlobal(t *testing.T) {
	j, err := job.LoadJob("j", []byte(`{name: j, window: {global: true}, sources: [{topic: t, format: json, time: ts, key: [k],
  aggregates: {n: count(), total: "sum(decimal(x, 2))", seen: "max(timestamp(at))", pair: "last(row(a, b))"}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	want := &watershedv1.Columns{
		Key: []string{"k"}, KeyTypes: []*watershedv1.ColumnType{{}}, Values: []string{"n", "total", "seen", "pair"}, Global: true,
		Own: []string{"k", "n", "total", "seen", "pair"},
		ValueTypes: []*watershedv1.ColumnType{
			{Kind: watershedv1.ColumnType_KIND_INT}, {Kind: watershedv1.ColumnType_KIND_DECIMAL, Scale: 2},
			{Kind: watershedv1.ColumnType_KIND_TIME}, {Kind: watershedv1.ColumnType_KIND_LIST},
		},
	}
	if got := answer.ColumnsOf(&shard.Generation{Plan: j}); !proto.Equal(got, want) || answer.Columns(minutes.Last()).GetGlobal() {
		t.Errorf("got %v", got)
	}
}

func TestEndsAfterSparesEarlierWindows(t *testing.T) {
	for from, want := range map[int64]int64{0: 90_000, 180_000: 180_000} {
		s := mustSelect(t, &watershedv1.Selection{FromMs: &from, EndsAfterMs: new(int64(90_000))})
		if got := s.span(emptyStage()).From; got != want {
			t.Errorf("with starts from %d it reads the ends after %d, want %d", from, got, want)
		}
	}
}

func TestATopOfWideRowsFailsWhereTheNodeHasNoRoom(t *testing.T) {
	memory := &budgettest.Memory{Limit: 1 << 20}
	for n, want := range map[int]error{5: nil, 50: errNoRoom} {
		best := &topN{n: n, held: &gathered{memory: budget.In(memory)}}
		var err error
		for i := int64(0); i < 100 && err == nil; i++ {
			err = best.add(sortedRow{rank: crdt.Int(i), row: make([]byte, 100<<10)})
		}
		if best.held.release(); err != want || memory.Used() != 0 {
			t.Errorf("the top %d ends with %v, and keeps %d bytes", n, err, memory.Used())
		}
	}
}

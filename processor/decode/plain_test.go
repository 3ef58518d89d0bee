package decode

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

// What plain takes, value takes alike.
func TestTheFastJSONValuePathAgreesWithTheGeneralOne(t *testing.T) {
	taken, fast, slow := 0, newJSON(t, "a"), newJSON(t, "a")
	rapid.Check(t, func(t *rapid.T) {
		in := []byte(rapid.OneOf(rapid.StringMatching(`-?[0-9]{0,9}[.eE]?[0-9+-]{0,9}`), rapid.StringMatching(`"[a-z0-9\\"é\x00-\x20]{0,40}"`)).Draw(t, "value"))
		in = append(in, rapid.StringMatching(`[,} .0"é]{17}`).Draw(t, "rest")...)
		fast.row, slow.row = NewRow(1), NewRow(1)
		end := fast.plain(in, 0, fast.root.children[0].node)
		if end == 0 {
			return
		}
		taken++
		if want := slow.value(in, 0, slow.root.children[0].node, 1); end != want || !slices.Equal(fast.row.Values, slow.row.Values) ||
			!slices.Equal(fast.row.States, slow.row.States) || end != fast.plain(in, 0, nil) {
			t.Fatalf("%q: ends at %d, want %d; %v, want %v", in, end, want, fast.row, slow.row)
		}
	})
	if taken == 0 {
		t.Error("nothing was plain")
	}
}

func TestTheFastJSONValuePathTakesCommonValues(t *testing.T) {
	d, more := newJSON(t, "a"), `,"city":"berlin"}`
	d.row = NewRow(1)
	for in, want := range map[string]crdt.Value{
		`1767225598462`: crdt.Int(1767225598462), `-7`: crdt.Int(-7), `0`: crdt.Int(0), `73.09`: crdt.Float(73.09), `-122.123456`: crdt.Float(-122.123456),
		`12345678.1234567`: {}, `12345678.123456`: crdt.Float(12345678.123456), `0.1`: crdt.Float(0.1), `999999999999999`: crdt.Int(999999999999999),
		`""`: crdt.Text(""), `"123456789012345"`: crdt.Text("123456789012345"), `"1234567890123456"`: crdt.Text("1234567890123456"), `"é"`: crdt.Text("é"), `"a\n"`: {}, `"\xff"`: {}, "\"\xff\"": {}, `1e3`: {}, `01`: {}, `1.`: {}, `-`: {}, `true`: {},
	} {
		end := d.plain([]byte(in+more), 0, d.root.children[0].node)
		if want.IsNull() && end != 0 || !want.IsNull() && (end != len(in) || d.row.Values[0] != want) {
			t.Errorf("%s: ends at %d, %s; want %s", in, end, d.row.Values[0].AppendJSON(nil), want.AppendJSON(nil))
		}
	}
}

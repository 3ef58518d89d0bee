package stored

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// The values have the names of members that other rows end with.
const clashing = "key: [k], aggregates: {epoch: last(x), shard: last(y)}"

func TestEveryKeyComesBackFromItsJSON(t *testing.T) {
	spec := emittest.Spec(t, clashing, "{kafka: {topic: out}}")
	scalar := rapid.OneOf(rapid.Just(crdt.Null()), rapid.Map(rapid.Bool(), crdt.Bool), rapid.Map(rapid.Int64(), crdt.Int),
		rapid.Map(rapid.Float64(), crdt.Float), rapid.Map(rapid.String(), crdt.Text),
		rapid.Map(rapid.StringMatching(`-?\d{1,30}(\.\d{1,30})?`), emittest.Decimal))
	value := rapid.OneOf(scalar, rapid.Map(rapid.SliceOf(scalar), func(items []crdt.Value) crdt.Value { return crdt.ListOf(items...) }))
	r := NewJSON(spec)
	rapid.Check(t, func(t *rapid.T) {
		row := emittest.Typed(0, 3, value.Draw(t, "key").Canonical(), value.Draw(t, "a"), value.Draw(t, "b"))
		text := spec.AppendRanked(nil, &row)
		if !r.ReadRanked(text) || !bytes.Equal(r.Key, row.Key) || r.Sum != ExpectJSON(spec.Stage, []rows.Row{row})[0].Sum ||
			r.Epoch != spec.Epoch || r.Shard != "" {
			t.Fatalf("%s is read as %+v", text, r.Held)
		}
	})
}

func FuzzJSON(f *testing.F) {
	spec := emittest.Spec(f, clashing, "{kafka: {topic: out}}")
	f.Add(spec.AppendRanked(nil, new(emittest.Typed(0, 3, crdt.ListOf(crdt.Text(`"]`)), crdt.Int(1), crdt.Null()))))
	for _, text := range []string{``, `[]`, ` {}`, `{"key":7,"revision":1}`, `{"key":{"k":1e999},"revision":1}`, `{"key":{"k":1},"revision":1,"key":{"k":1}}`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		r := NewJSON(spec)
		if !r.Read(text) {
			return
		}
		if _, rest, err := crdt.CutKey(r.Key); err != nil || len(rest) > 0 {
			t.Errorf("the key %q has not one member: %v", r.Key, err)
		}
	})
}

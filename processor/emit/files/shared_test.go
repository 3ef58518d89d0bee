package files

import (
	"errors"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
)

func TestGenerationsWithOtherColumnsShareJSONLinesAndNoParquet(t *testing.T) {
	for format, fits := range map[string]bool{"jsonl": true, "parquet": false} {
		l, to := at(t, t.TempDir()), sink(", format: "+format)
		first := emittest.Spec(t, counts, to)
		second := emittest.Successor(first, emittest.Spec(t, "key: [k], aggregates: {n: count(), added: count()}", to).Stage)
		l.must(emittest.Send(t, l.opener(), first, "1", count(0, 1)))
		for _, err := range []error{
			l.opener().(emit.Fitter).Fit(t.Context(), second),
			emittest.Send(t, l.opener(), second, "1", emittest.Typed(1, 1, crdt.Text("x"), crdt.Int(1), crdt.Int(2))),
		} {
			if fits && err != nil || !fits && !errors.Is(err, emit.ErrShape) {
				t.Errorf("%s: %v", format, err)
			}
		}
		l.must(emittest.Send(t, l.opener(), first, "2", count(0, 2)))
	}
}

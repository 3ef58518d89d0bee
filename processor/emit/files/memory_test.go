package files

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// wideRows returns rows of one window that an outlet gathers in about 4.8 MiB.
func wideRows() (rows []rows.Row) {
	for i := range 500 {
		rows = append(rows, emittest.Typed(0, 1, crdt.Text(fmt.Sprint(i, strings.Repeat("x", 10_000))), crdt.Int(1)))
	}
	return rows
}

func TestFilesAreStagedSoonerWhenTheNodesMemoryHasNoRoom(t *testing.T) {
	rows := wideRows()
	for _, c := range []struct {
		limit, peak int64
		files       int
	}{{limit: 64 << 20, peak: 4 << 20, files: 1}, {limit: 2 << 20, peak: 2 << 20, files: 2}, {limit: 0, peak: 0, files: 5}} {
		l, memory := at(t, t.TempDir()), &budgettest.Memory{Limit: c.limit}
		spec := emittest.Spec(t, counts, sink(""))
		spec.Memory = memory
		o, err := l.opener().Open(t.Context(), spec)
		l.must(err)
		l.must(o.Write(t.Context(), rows))
		l.must(o.Commit(t.Context(), "1"))
		all := l.all()
		if files := len(matching(all, "out/*/*/*.parquet")); files != c.files || len(l.rows(all, "parquet")) != len(rows) || l.listed(all) != len(rows) {
			t.Errorf("in %d bytes it writes %d files with %d rows, want %d with %d", c.limit, files, l.listed(all), c.files, len(rows))
		}
		if encoded := memory.Peak() - c.peak; encoded <= 0 || encoded > emit.BufferBytes || memory.Used() != 0 { // the rows compress well
			t.Errorf("of %d bytes it has taken %d, and kept %d", c.limit, memory.Peak(), memory.Used())
		}
		o.Close()
	}
}

func TestAnAbortedBatchReleasesItsMemory(t *testing.T) {
	l, memory := at(t, t.TempDir()), &budgettest.Memory{Limit: 64 << 20}
	spec := emittest.Spec(t, counts, sink(""))
	spec.Memory = memory
	o, err := l.opener().Open(t.Context(), spec)
	l.must(err)
	l.must(o.Write(t.Context(), wideRows()))
	open := memory.Used()
	o.Close()
	if open < emit.BufferBytes || memory.Used() != 0 {
		t.Errorf("it holds %d bytes, and %d when it is closed", open, memory.Used())
	}
}

func TestAFileCountsAsMemoryWhileItIsReadBack(t *testing.T) {
	l, spec, rows := at(t, t.TempDir()), emittest.Spec(t, counts, sink("")), wideRows()
	l.must(emittest.Send(t, l.opener(), spec, "1", rows...))
	memory := new(budgettest.Memory)
	spec.Memory = memory
	emittest.Compare(t, l.opener(), spec, emittest.Verdicts{Equal: len(rows)}, rows...)
	memory.WantReleased(t, 1)
}

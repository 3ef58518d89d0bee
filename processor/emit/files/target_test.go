package files

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func (l *lake) backup() (restore func()) {
	before := l.all()
	return func() {
		s, err := l.opener().(*Opener).store(l.Context(), sinks.FilesSink{Store: "lake"})
		l.must(err)
		for name, body := range before {
			l.must(s.Upload(l.Context(), name, func() ([]byte, error) { return body, nil }))
		}
	}
}

func TestAScanFindsStagedFilesAndNamesADamagedOne(t *testing.T) {
	l := at(t, t.TempDir())
	spec := emittest.Spec(t, "key: [k], aggregates: {n: sum(x)}", "{files: {target: lake, path: out, format: parquet}}")
	rows := []rows.Row{
		emittest.Typed(0, 1, crdt.Int(7), crdt.Int(1)), emittest.Typed(0, 1, crdt.Text("8"), crdt.Int(1)),
		emittest.Typed(0, 1, crdt.Text("no float"), crdt.Int(1<<53+1)),
	}
	l.must(emittest.Send(t, l.opener(), spec, "1", rows...))
	h, err := parseHead(matching(l.all(), "out/"+headsFolder+"*.json")[0])
	l.must(err)
	placed, staged := filepath.Join(l.url, "out", h.Moves[0].To), filepath.Join(l.url, "out", h.Moves[0].From)
	l.must(os.Rename(placed, staged))
	l.must(os.WriteFile(filepath.Join(filepath.Dir(placed), "foreign.parquet"), nil, 0o600))
	emittest.Compare(t, l.opener(), spec, emittest.Verdicts{Equal: 2, Guessed: 2, Excused: 1}, rows...)

	l.must(os.WriteFile(placed, []byte("PA"), 0o600))
	if _, _, err := emittest.ReadBack(t, l.opener(), spec, 0); !errors.Is(err, emit.ErrUnreadable) || !strings.Contains(err.Error(), h.Moves[0].To) {
		t.Errorf("the scan returns %v, want ErrUnreadable with the file's name", err)
	}
}

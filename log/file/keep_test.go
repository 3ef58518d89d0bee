package file

import (
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
)

// Read and Keep give the records and lines that Next gives one by one, and what was kept stays as it is.
func TestReadingInBatchesGivesWhatNextGives(t *testing.T) {
	r, kept := rand.New(rand.NewPCG(1, 2)), 0
	parts := []string{"\n", "\n", "\n", "\r\n", "a,b", "{}", ",", " ", "\r", "a longer text", `"`, `,"x"`, strings.Repeat("y", 70)}
	for range 2000 {
		text, kinds := "h\n", 6+r.IntN(len(parts)-5)
		for range r.IntN(200) {
			text += parts[r.IntN(kinds)]
		}
		o := Options{Format: []Format{JSONL, CSV}[r.IntN(2)], MaxRecord: 60 * r.IntN(2), buffer: 16 + r.IntN(200)}
		if o.MaxRecord == 0 && r.IntN(2) == 0 {
			o.Recognize = func([]byte) (Framing, error) { return Framing{Skip: 2}, nil }
		}
		read := func(most int) (all []log.Record, lines []Lines) {
			f, err := newReader("f", io.NopCloser(strings.NewReader(text)), o)
			for err == nil {
				records, n := make([]log.Record, 1+r.IntN(most)), 0
				n, err = f.Read(records)
				ok := false
				if most > 1 {
					_, ok = f.Keep(make([]byte, 8+r.IntN(300)))
				}
				for _, rec := range records[:n] {
					if ok {
						kept++
					} else {
						rec = rec.Clone()
					}
					all = append(all, rec)
				}
				lines = append(lines, f.Lines()...)
			}
			if !errors.Is(err, io.EOF) {
				t.Fatal(err)
			}
			return all, lines
		}
		want, wantLines := read(1)
		if got, lines := read(40); !reflect.DeepEqual(got, want) || !reflect.DeepEqual(lines, wantLines) {
			t.Fatalf("%q, %+v:\n%v on %v, want\n%v on %v", text, o, got, lines, want, wantLines)
		}
	}
	if kept == 0 {
		t.Error("nothing was kept")
	}
}

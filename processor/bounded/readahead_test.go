package bounded

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/rows"
)

// TestLookingAheadChangesNothing reads files with many chunks, in which some records are broken, late or of another kind, with
// one goroutine and with several. Rows, counts and reports must be the same.
func TestLookingAheadChangesNothing(t *testing.T) {
	const count = 10_000
	var rides, sales bytes.Buffer
	for i, line := range rideLines(count, 1) {
		switch i % 701 {
		case 5:
			line = line[:len(line)-1]
		case 50:
			line = bytes.Replace(line, []byte(`"city":`), []byte(`"town":`), 1)
		case 500:
			line = bytes.Replace(line, []byte(`"city":"`), []byte(`"city":"\u00e4 `), 1)
		case 600:
			line = bytes.Replace(line, []byte(`"ts":144`), []byte(`"ts":143`), 1)
		}
		rides.Write(append(line, '\n'))
	}
	sales.WriteString("ts;shop;amount\n")
	for i := range count {
		amount := fmt.Sprintf("%d,%02d", i%90, i%100)
		if i%999 == 998 {
			amount = "none"
		}
		fmt.Fprintf(&sales, "%d;\"shop \"\"%d\"\"\";%s\n", 1_700_000_000_000+i*10, i%77, amount)
	}
	texts := strings.Replace(ridesJob, "last_fare: last(fare)", "last_ride: last(ride_id), least: min(note), riders: distinct(rider_id)", 1)
	for _, c := range []struct{ name, job, topic, text string }{
		{"numbers", ridesJob, "rides", rides.String()},
		{"texts", texts, "rides", rides.String()},
		{"csv", salesJob("csv", "{field: ts, unit: ms}"), "sales", sales.String()},
	} {
		t.Run(c.name, func(t *testing.T) {
			name := filepath.Join(t.TempDir(), "input")
			if err := os.WriteFile(name, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			var want string
			for _, preEvaluators := range []int{1, 2, 5} {
				cfg := Config{Job: parse(t, c.job), Inputs: []Input{{Region: DefaultRegion, Topic: c.topic, File: name}}, RecordTime: log.NoTimestamp}
				r, err := New(cfg)
				if err != nil {
					t.Fatal(err)
				}
				r.processors = preEvaluators
				stats, err := r.Read(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				text := fmt.Appendf(nil, "%+v\n%+v\n%q\n", stats, r.LeftOut(), r.Warnings())
				if err := r.Rows(func(row *rows.Row) error {
					text = append(rows.NewJSON(cfg.Job.Last()).AppendRow(text, row, true), '\n')
					return nil
				}); err != nil {
					t.Fatal(err)
				}
				got := string(text)
				if want == "" {
					want = got
				}
				if got != want {
					t.Fatalf("with %d goroutines that look ahead:\n%.2000s\nwith one:\n%.2000s", preEvaluators, got, want)
				}
			}
			if stats := strings.SplitN(want, "\n", 2)[0]; strings.Contains(stats, "Invalid:0") {
				t.Errorf("nothing was left out: %s", stats)
			}
		})
	}
}

package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/nexmark"
)

// nexmarkEvents returns half a minute of events, with labels that change. All have one timestamp, as the records of files do.
func nexmarkEvents(logged time.Time) (events []nexmark.Event) {
	g := nexmark.NewGenerator(1, logged.UnixMilli(), 250)
	for i := range 8000 {
		events = append(events, g.Next())
		if i%20 == 0 {
			events = append(events, g.Relabel(events[len(events)-1].ID))
		}
	}
	return events
}

// nexmarkFiles spreads events over the files of regions, each less than delay behind its place. A table's changes stay in order.
func nexmarkFiles(t *testing.T, events []nexmark.Event, regions []string, delay int64) (dir string) {
	random := rand.New(rand.NewPCG(1, 2))
	events = slices.Clone(events)
	for i, e := range events {
		if e.Topic != nexmark.Label {
			events[i].Time += random.Int64N(delay)
		}
	}
	slices.SortStableFunc(events, func(a, b nexmark.Event) int { return cmp.Compare(a.Time, b.Time) })
	lines, content := map[string][]string{}, map[string]string{}
	for _, e := range events {
		name := regions[random.IntN(len(regions))] + "-" + e.Topic
		lines[name] = append(lines[name], string(e.Value))
	}
	for name := range lines {
		content[name] = strings.Join(lines[name], "\n")
	}
	return files(t, content)
}

func TestEveryNexmarkQueryGivesTheRowsOfSQLite(t *testing.T) {
	long.Test(t, "it runs every query three times")
	if _, err := exec.LookPath(nexmark.SQLite); err != nil {
		leftout.Skip(t, "NEXMark", err)
	}
	logged := time.Date(2026, 1, 1, 18, 59, 45, 0, time.UTC) // q14 tells the hours 18 and 19 apart
	events := nexmarkEvents(logged)
	arrived := slices.Clone(events)
	for i, e := range arrived {
		if e.Topic != nexmark.Label {
			arrived[i].Time = logged.UnixMilli()
		}
	}
	want, err := nexmark.Expect(t.Context(), arrived, nexmark.Queries())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name    string
		regions []string
		delay   int64
	}{{"in order", []string{"a"}, 1}, {"out of order", []string{"a"}, 3000}, {"three regions", []string{"a", "b", "c"}, 3000}} {
		dir := nexmarkFiles(t, events, c.regions, c.delay)
		for i, q := range nexmark.Queries() {
			t.Run(c.name+"/"+q.Name, func(t *testing.T) {
				args := []string{"run", "--strict", "--job", "../../jepsen/nexmark/queries/" + q.Name + ".sql", "--record-time", logged.Format(time.RFC3339)}
				for _, topic := range q.Topics() {
					for _, region := range c.regions {
						args = append(args, "--input", fmt.Sprintf("%s/%s=%s", region, topic, filepath.Join(dir, region+"-"+topic)))
					}
				}
				out, said, status := watershed(t, args...)
				got, err := want[i].Print(slices.Collect(strings.Lines(string(out))))
				if status != 0 || err != nil || len(got) == 0 {
					t.Fatalf("%d rows, status %d: %v: %s", len(got), status, err, said)
				}
				if !slices.Equal(got, want[i].Rows) {
					t.Errorf("%d rows, want %d: %s", len(got), len(want[i].Rows), firstDifference([]byte(strings.Join(got, "\n")), []byte(strings.Join(want[i].Rows, "\n"))))
				}
			})
		}
	}
}

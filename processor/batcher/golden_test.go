package batcher_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/job"
)

// frozenFormats is the newest shard format that the golden files hold. Raise it when a format lands, run this test with -rewrite,
// and see that every older format's lines stay.
const frozenFormats = 10

// Every replica parses a job's file for itself, with its own build and its own YAML and expression libraries. If one build read a
// file differently, or made other cells of the same records, replicas and regions would part.
//
// A case is a job or pipe file, and after a line `records:` one record on each line, which every source reads.
func TestJobsKeepTheirMeaningsPinsAndCells(t *testing.T) {
	datadriven.Walk(t, "testdata/golden", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			file, records, _ := strings.Cut(d.Input+"\n", "records:\n")
			var out strings.Builder
			last := ""
			for format := uint32(1); format <= frozenFormats; format++ {
				if now := frozen(t, file, records, format); now != last {
					fmt.Fprintf(&out, "from format %d:%s", format, now)
					last = now
				}
			}
			return out.String()
		})
	})
}

// frozen describes a job that is applied while a format is in force.
func frozen(t *testing.T, file, records string, format uint32) string {
	applied, err := job.ParsePinned("job.yaml", []byte(file), job.BuiltinsAt(format))
	if err != nil {
		if _, ok := errors.AsType[job.ErrorList](err); !ok {
			t.Fatalf("%v is no ErrorList", err)
		}
		return " refused\n"
	}
	pins := applied.Builtins()
	if slices.ContainsFunc(pins, func(p job.Pinned) bool { return p.Version == 0 || p.Format() > format }) {
		return " refused\n"
	}
	j, err := job.ParsePinned("job.yaml", []byte(file), pins)
	if err != nil || j.Meaning() != applied.Meaning() {
		t.Fatalf("format %d: a replica reads the file otherwise with the pins %v: %v", format, pins, err)
	}
	out := fmt.Sprintf("\n  meaning %x\n  pins", j.Meaning())
	for _, p := range pins {
		out += fmt.Sprintf(" %s/%d", p.Name, p.Version)
	}
	out += "\n"
	if records != "" {
		for line := range slices.Chunk([]byte(hex.EncodeToString(advanceOf(t, j, records))), 128) {
			out += fmt.Sprintf("  advance %s\n", line)
		}
	}
	return out
}

// advanceOf returns the encoded Advance that the only shard gets for the records.
func advanceOf(t *testing.T, j *job.Job, records string) []byte {
	j = j.First()
	feed := batcher.New(j.Plan(), crdt.GenerationID{1}, "east", 1)
	for i := range j.Inputs {
		source := crdt.Source{Region: "east", Topic: j.Inputs[i].Topic, Input: uint16(i)}
		if _, err := feed.Add(source, input.DeclaredLayout(&j.Inputs[i]), []crdt.Point{crdt.FirstPoint(source, 0)}); err != nil {
			t.Fatal(err)
		}
		reader, err := feed.Reader(source)
		if err != nil {
			t.Fatal(err)
		}
		for offset, value := range strings.Split(strings.TrimSpace(records), "\n") {
			if _, err := reader.Read(&log.Record{Offset: int64(offset), Timestamp: 1_700_000_000_000, Key: []byte("k"), Value: []byte(value)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	return feed.Flush(0).AppendTo(nil)
}

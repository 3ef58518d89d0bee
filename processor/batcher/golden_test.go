package batcher_test

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
)

// recordedFormat is the shard format under which the jobs of the golden files have begun.
const recordedFormat = 10

// Every replica parses a job's file for itself, with its own build and its own YAML and expression libraries. If one build read a
// file differently, or made other cells of the same records, replicas and regions would part.
//
// A case is a job or pipe file, and after a line `records:` one record on each line, which every source reads.
func TestStoredJobsKeepTheirCells(t *testing.T) {
	datadriven.Walk(t, "testdata/golden", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			file, records, _ := strings.Cut(d.Input+"\n", "records:\n")
			j, err := job.LoadIn(format.Previous, "job.yaml", []byte(file), migratetest.PinsAt(recordedFormat))
			if err != nil {
				return "refused\n"
			}
			out := "read\n"
			if records != "" {
				for line := range slices.Chunk([]byte(hex.EncodeToString(advanceOf(t, j, records))), 128) {
					out += fmt.Sprintf("  advance %s\n", line)
				}
			}
			return out
		})
	})
}

// advanceOf returns the encoded Advance that the only shard gets for the records.
func advanceOf(t *testing.T, j *plan.Plan, records string) []byte {
	feed := batcher.New(j, crdt.GenerationID{1}, "east", 1)
	for i := range j.First().Inputs {
		source := crdt.Source{Region: "east", Topic: j.First().Inputs[i].Topic, Input: uint16(i)}
		if _, err := feed.Add(source, input.DeclaredLayout(&j.First().Inputs[i]), []crdt.Point{crdt.FirstPoint(source, 0)}); err != nil {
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

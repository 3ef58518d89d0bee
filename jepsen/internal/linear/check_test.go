package linear

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/history"
)

// Every saved history is found to be what the folder that it lies in says.
func TestSavedGoodHistoriesPassAndBadOnesFail(t *testing.T) {
	for _, kind := range []string{"good", "bad"} {
		files, err := filepath.Glob(filepath.Join("testdata", kind, "*.jsonl"))
		if err != nil || len(files) < 5 {
			t.Fatalf("%d %s histories: %v", len(files), kind, err)
		}
		for _, file := range files {
			t.Run(kind+"/"+strings.TrimSuffix(filepath.Base(file), ".jsonl"), func(t *testing.T) {
				ops, err := history.Read(file)
				if err != nil {
					t.Fatal(err)
				}
				found, err := Check(ops, time.Minute)
				if err != nil || (len(found) > 0) != (kind == "bad") {
					t.Errorf("%v, %v", found, err)
				}
			})
		}
	}
}

// A violation is saved as a history that is found to be one again, and as a picture.
func TestAViolationIsSaved(t *testing.T) {
	ops, err := history.Read("testdata/bad/a-stale-read.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	ops = append(ops, history.Operation{Key: "other", Kind: history.Get, Ack: history.Done, Call: 1, Return: 2})
	found, err := Check(ops, time.Minute)
	if err != nil || len(found) != 1 || found[0].Key != "k" {
		t.Fatalf("%v, %v", found, err)
	}
	file := filepath.Join(t.TempDir(), "kept.jsonl")
	if err := os.WriteFile(file, history.Encode(found[0].Ops), 0o600); err != nil {
		t.Fatal(err)
	}
	again, err := history.Read(file)
	if err != nil || len(again) != 3 {
		t.Errorf("%v, %v", again, err)
	}
	if picture, err := found[0].Picture(); err != nil || !strings.Contains(string(picture), "put b: done") {
		t.Errorf("%d bytes of a picture: %v", len(picture), err)
	}
}

// This test decides about the history in the file that WATERSHED_HISTORY_FILE names: one that a run has kept.
func TestTheHistoryNamedInTheEnvironmentIsLinearizable(t *testing.T) {
	file := os.Getenv("WATERSHED_HISTORY_FILE")
	if file == "" {
		t.Skip("no history is named")
	}
	ops, err := history.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	found, err := Check(ops, 10*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range found {
		t.Errorf("key %s, %d operations: %s", v.Key, len(v.Ops), v.What)
	}
	t.Logf("%d operations", len(ops))
}

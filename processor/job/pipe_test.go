package job

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const pipeFile = `name: scores
from: {topic: payments, format: json}
process: {call: risk.score, version: 4, takes: {$id: text, amount: float}, gives: {score: float}}
keep: [ts, card]
to: {topic: scored}
`

func changedPipe(old, with string) []byte { return []byte(strings.Replace(pipeFile, old, with, 1)) }

func TestMistakesInAPipeAreRefusedWithTheReason(t *testing.T) {
	for _, c := range []struct{ old, with, want string }{
		{"topic: scored", "topic: payments", "5:13: to.topic is payments, which the pipe already reads or writes"},
		{"to: {topic: scored}", "", `lacks "to"`},
		{"$id: text", "$id: int", "$id is taken as int"},
		{"[ts, card]", "[ts, score]", "the function gives score"},
		{"[ts, card]", "[pos, pos.lat]", `keep already has "pos.lat"`},
		{"[ts, card]", "[pos.lat, pos]", `keep already has "pos"`},
		{"[ts, card]", "[a..b]", "is not a field name"},
		{"[ts, card]", "[$key]", "always keep the key, timestamp and headers of their record"},
		{"format: json", "format: avro", "from.format"},
		{"format: json", "format: csv, columns: {amount: float, ts: int}", `unknown column "card"`},
		{"{topic: payments, format: json}", "payments", "from"},
		{"keep:", "side_outputs: {late: {topic: x}}\nkeep:", "late"},
		{"keep:", "lost_cursor: ignore\nkeep:", "lost_cursor"},
		{"from:", "sources:", "this file defines a job"},
	} {
		if _, err := LoadPipe("p.yaml", changedPipe(c.old, c.with)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q: %v; want %q", c.with, err, c.want)
		}
	}
	if _, err := LoadJob("p.yaml", []byte(pipeFile)); err == nil || !strings.Contains(err.Error(), "watershed pipe apply") {
		t.Errorf("a pipe as a job: %v", err)
	}
}

// Everything but its topics and its format.
func TestAPipeMayChangeAllButItsTopicsAndFormat(t *testing.T) {
	first, err := LoadPipe("p.yaml", []byte(pipeFile))
	if err != nil {
		t.Fatal(err)
	}
	if takes := first.Last().Inputs[0].Process.Takes; takes[0].Name != "id" || !takes[0].IsID() || takes[1].IsID() || !PinsAPipe(PinsOf(first)) {
		t.Errorf("it takes %v and pins %v", takes, PinsOf(first))
	}
	for _, c := range []struct {
		old, with string
		changed   []string
	}{
		{"version: 4", "version: 5", nil},
		{"takes: {$id: text,", "with: {request: $id}, takes: {request: text,", nil},
		{"[ts, card]", "[ts]", nil},
		{"topic: payments", "topic: other", []string{"from.topic"}},
		{"topic: scored", "topic: other", []string{"to.topic"}},
	} {
		next, err := Load("p.yaml", changedPipe(c.old, c.with), PinsOf(first))
		if err != nil {
			t.Fatal(err)
		}
		if meaning, _ := first.Diff(next); !slices.Equal(meaning, c.changed) || (first.Meaning() == next.Meaning()) != (c.changed == nil) {
			t.Errorf("%s changes %q, want %q", c.with, meaning, c.changed)
		}
	}
}

// The example of docs/guides/pipes.md is a pipe.
func TestTheExampleOfThePipesPageParses(t *testing.T) {
	text, err := os.ReadFile("../../docs/guides/pipes.md")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := LoadPipe("pipes.md", regexp.MustCompile("(?s)```yaml\n(.*?)```").FindSubmatch(text)[1]); err != nil {
		t.Error(err)
	}
}

func FuzzParsePipe(f *testing.F) {
	f.Add([]byte(pipeFile))
	f.Add([]byte(`{name: p, nulls: sql, from: {topic: a, format: json, not_null: [x]}, select: {y: "decimal(x, 2)"}, to: {topic: b}}`))
	f.Add(changedPipe("format: json", "format: csv, columns: {amount: float, ts: int, card: text}, where: amount > 1"))
	f.Fuzz(func(t *testing.T, file []byte) {
		j, err := LoadPipe("p.yaml", file)
		if err != nil {
			return
		}
		if again, err := Load("p.yaml", file, PinsOf(j)); err != nil || again.Meaning() != j.Meaning() {
			t.Errorf("with its own pins: %v", err)
		}
	})
}

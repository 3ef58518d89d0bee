package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	processor "github.com/watershed-db/watershed/processor/sdk/go"
)

type word struct{ Word string }

var called int

// serveParts makes this process a processor. Its function gives the parts of a word, refuses the empty one, and answers "memory" by what came before.
func serveParts() {
	processor.Serve("words", processor.FlatMap("parts", 1, func(w word) ([]word, error) {
		var out []word
		called++
		if w.Word == "" {
			return nil, errors.New("an empty word")
		}
		if w.Word == "memory" {
			return []word{{strings.Repeat("x", called)}}, nil
		}
		for part := range strings.SplitSeq(w.Word, "-") {
			out = append(out, word{part})
		}
		return out, nil
	}))
}

const partsJob = `
name: parts
sources:
  - topic: words
    format: json
    time: {field: ts, unit: ms}
    process: {call: words.parts, version: 1, takes: {word: text}, gives: {word: text}}
    key: [word]
    aggregates: {n: count()}
window: {global: true}
`

func TestRunCallsFunctions(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		t.Helper()
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	job := write("parts.yaml", partsJob)
	words := "words=" + write("words", `{"ts":1,"word":"a-b"}`+"\n"+`{"ts":2,"word":"b-c"}`+"\n"+`{"ts":3,"word":""}`+"\n")
	memory := "words=" + write("memory", `{"ts":1,"word":"a"}`+"\n"+`{"ts":2,"word":"memory"}`+"\n")
	const rows = `{"window_start":null,"window_end":null,"key":{"word":"a"},"n":1}
{"window_start":null,"window_end":null,"key":{"word":"b"},"n":2}
{"window_start":null,"window_end":null,"key":{"word":"c"},"n":1}
`
	for _, c := range []struct {
		name, out, says string
		status          int
		args            []string
	}{
		{"twice", rows, "words line 3: the function refused it: an empty word", 1, []string{"--input", words, "--processor", os.Args[0]}},
		{"once", rows, "an empty word", 0, []string{"--input", words, "--processor", os.Args[0], "--once", "--allow-skipped"}},
		{"without", "", "words.parts, for the records of words; give the UDF's program with --processor FILE.py", 1, []string{"--input", words}},
		{"memory", "", `memory line 2: words.parts: the function is not deterministic: for one record it returned {word: "xx"}, and on a second call: {word: "x"}`, 1,
			[]string{"--input", memory, "--processor", os.Args[0]}},
		{"no program", "", "no-such-program", 1, []string{"--input", words, "--processor", "no-such-program --flag"}},
	} {
		out, stderr, status := watershed(t, append([]string{"run", "--job", job}, c.args...)...)
		if string(out) != c.out || status != c.status || !strings.Contains(stderr, c.says) {
			t.Errorf("%s: status %d\n%s%s\nwant %d, %s", c.name, status, out, stderr, c.status, c.says)
		}
	}
	out, stderr, status := watershed(t, "processor", "describe", os.Args[0])
	if want := "    process:\n      call: words.parts\n      version: 1\n      takes: {word: text}\n      gives: {word: text}\n"; string(out) != want || status != 0 {
		t.Errorf("status %d: %s%s", status, out, stderr)
	}
}

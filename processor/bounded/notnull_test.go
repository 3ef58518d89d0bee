package bounded

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
)

func TestARecordWithNullInNotNullIsInvalid(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	records := `{"ts":1709629200000,"shop":"Bern","amount":1,"id":1,"items":[{"n":1}]}
{"ts":1709629200000,"shop":"Bern","amount":2,"id":null,"items":[{"n":1},{}]}
{"ts":1709629200000,"shop":"Bern","amount":4,"items":[{"n":null}]}
`
	if err := os.WriteFile(name, []byte(records), 0o600); err != nil {
		t.Fatal(err)
	}
	for options, want := range map[string]string{
		"    not_null: [id]":                          "id is null",
		"    not_null: [id]\n    where: amount < 2":   "id is null",
		"    not_null: [items.n]\n    explode: items": "items[1]: items.n is null",
	} {
		applied := parse(t, salesJob("json", "{field: ts, unit: ms}", options))
		j, err := job.Load("job", applied.File, job.PinsOf(applied))
		if err != nil {
			t.Fatal(err)
		}
		rows, told := readFile(t, Config{Job: j, RecordTime: log.NoTimestamp, Inputs: []Input{{DefaultRegion, "sales", name}}})
		if rows != "Bern 1 1 1" || !strings.Contains(told, want) {
			t.Errorf("%s: rows %s, and told %s", options, rows, told)
		}
		if meaning, _ := j.Diff(parse(t, salesJob("json", "{field: ts, unit: ms}"))); !strings.Contains(strings.Join(meaning, " "), "not_null") {
			t.Errorf("%s changes only %v of the meaning", options, meaning)
		}
	}
}

package transpile_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// at returns the value of a column in a row, and whether it has one.
func (c column) at(row int) (string, bool) {
	v := c.values[row%len(c.values)]
	return v, v != "-"
}

// writeRecords writes the rows of r as JSON, and returns their file.
func writeRecords(t *testing.T) string {
	var lines bytes.Buffer
	for row := range rowCount {
		record := map[string]any{}
		for _, c := range columns {
			switch v, ok := c.at(row); {
			case !ok:
			case strings.Contains(c.typ, "LTZ"):
				record[c.name] = v + "Z"
			case c.typ == "STRING", c.typ == "DATE", strings.HasPrefix(c.typ, "TIME"):
				record[c.name] = v
			default:
				record[c.name] = json.RawMessage(v)
			}
		}
		must(t, json.NewEncoder(&lines).Encode(record))
	}
	file := filepath.Join(t.TempDir(), "r")
	must(t, os.WriteFile(file, lines.Bytes(), 0o600))
	return file
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func declarations() string {
	return strings.Join(lists.Map(columns, func(c column) string { return c.name + " " + c.typ }), ", ") + ", WATERMARK FOR ts AS ts - INTERVAL '1' DAY"
}

// recordTime is after all event times.
const recordTime = 1_800_000_000_000

// run returns the rows of a script over a file, with the key's members among the values; or why it is refused.
func run(t *testing.T, script, file string) (printed []map[string]any, _ error) {
	f, err := sqljob.Open("x.sql", []byte(script), nil)
	if err != nil {
		return nil, err
	}
	j, err := job.LoadJob(f.Name, f.Text)
	if err != nil {
		return nil, fmt.Errorf("its translation: %w", err)
	}
	r, err := bounded.New(bounded.Config{Job: j, RecordTime: recordTime, Inputs: []bounded.Input{{Region: bounded.DefaultRegion, Topic: "r", File: file}}})
	must(t, err)
	_, err = r.Read(t.Context())
	must(t, err)
	err = r.Rows(func(row *rows.Row) error {
		var flat map[string]any
		decoder := json.NewDecoder(bytes.NewReader(rows.NewJSON(j.Last()).AppendRow(nil, row, false)))
		decoder.UseNumber()
		must(t, decoder.Decode(&flat))
		maps.Copy(flat, flat["key"].(map[string]any))
		printed = append(printed, flat)
		return nil
	})
	if errors.Is(err, bounded.ErrWithheld) {
		return nil, err
	}
	must(t, err)
	return printed, nil
}

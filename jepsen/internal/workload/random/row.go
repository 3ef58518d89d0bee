package random

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// row is a row in one form, whether a sink, a query or `watershed run` has printed it.
type row struct {
	key  string // the values of the columns that tell rows apart
	text string // all columns
}

// timeLayouts are those of Watershed and of Flink.
var timeLayouts = []string{time.RFC3339Nano, "2006-01-02T15:04:05.999", "2006-01-02 15:04:05.999", "2006-01-02 15:04:05.999Z07:00"}

func (s *spec) parseRow(printed []byte) (row, error) {
	var members, inKey map[string]json.RawMessage
	if err := json.Unmarshal(printed, &members); err != nil {
		return row{}, fmt.Errorf("row %s: %w", printed, err)
	}
	if json.Unmarshal(members["key"], &inKey) == nil {
		maps.Copy(members, inKey)
	}
	var key, text []string
	for _, c := range s.columns {
		value := c.name + "=" + plainValue(members[c.name])
		text = append(text, value)
		if slices.Contains(s.key, c.name) {
			key = append(key, value)
		}
	}
	return row{strings.Join(key, " "), strings.Join(text, " ")}, nil
}

func plainValue(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC().Format("02T15:04:05.000")
		}
	}
	return text
}

func (s *spec) parseRows(printed []byte) (rows []row, err error) {
	for line := range bytes.Lines(printed) {
		r, err := s.parseRow(line)
		if err != nil {
			return nil, err
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// compare returns nil if two sets of rows are equal, and otherwise a *stage.Mismatch.
func compare(got, want []row) error {
	sorted := func(rows []row) []string {
		return slices.Sorted(slices.Values(lists.Map(rows, func(r row) string { return r.text })))
	}
	return stream.CompareLines(sorted(got), sorted(want))
}

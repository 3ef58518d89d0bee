package capturetest

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/special"
)

// replica is a table as a job has it.
type replica struct {
	key      []string
	versions map[string]version
	swept    captured.Rank
	last     string // the greatest position
}

type version struct {
	rank captured.Rank
	row  map[string]json.RawMessage // nil for a delete
}

func (t *replica) apply(r Record) {
	at, _ := captured.CutPosition(r.Source.Position)
	t.last = max(t.last, r.Source.Position)
	if r.Op == "t" {
		if at.Rank.Compare(t.swept) > 0 {
			t.swept = at.Rank
		}
		return
	}
	id, row := "", maps.Clone(r.After)
	for _, name := range t.key {
		id += string(r.Before[name]) + string(r.After[name]) + ","
	}
	for name, value := range row {
		if old := t.versions[id].row[name]; strings.Contains(string(value), special.Placeholder) && old != nil {
			row[name] = old
		}
	}
	if at.Rank.Compare(t.versions[id].rank) >= 0 {
		t.versions[id] = version{at.Rank, row}
	}
}

func (t *replica) rows() (rows []map[string]json.RawMessage) {
	for _, v := range t.versions {
		if v.row != nil && v.rank.Compare(t.swept) >= 0 {
			rows = append(rows, v.row)
		}
	}
	return rows
}

// Replay returns a table's rows in JSON, sorted, and whether they are announced as whole.
func Replay(table captured.Table, logs ...*Kafka) (rows []string, whole bool) {
	t, announced := &replica{key: table.Key, versions: map[string]version{}}, ""
	topic := table.Topic()
	for _, k := range logs {
		var ends, records []Record
		k.With(func() { ends, records = k.kept(table.Target.Topic()), k.kept(topic) }) // no commit may come between them
		for _, end := range ends {
			for _, a := range end.Tables {
				if a.Topic == topic {
					announced = max(announced, a.Position)
				}
			}
		}
		for _, r := range records {
			t.apply(r)
		}
	}
	for _, row := range t.rows() {
		text, _ := json.Marshal(row)
		rows = append(rows, string(text))
	}
	slices.Sort(rows)
	return rows, t.isWhole(announced)
}

func (t *replica) isWhole(announced string) bool {
	position, streams := strings.CutSuffix(announced, captured.Streaming)
	at, _ := captured.CutPosition(position)
	return streams && (position == t.last || (t.last == "" && at.Count == 0))
}

package changes

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

// row has the columns that are not null.
type row map[string]int64

var columnName = regexp.MustCompile(`^(id|k|n|f\d+)$`)

// parseRow reads a record of a sink, or a row of a query.
func parseRow(text []byte) (row, error) {
	var members, key map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, fmt.Errorf("row %s: %w", text, err)
	}
	if json.Unmarshal(members["key"], &key) == nil {
		maps.Copy(members, key)
	}
	r := row{}
	for name, value := range members {
		if !columnName.MatchString(name) || string(value) == "null" {
			continue
		}
		var number int64
		if err := json.Unmarshal(value, &number); err != nil {
			return nil, fmt.Errorf("column %s of row %s: %w", name, text, err)
		}
		r[name] = number
	}
	return r, nil
}

// cutover has the first offset that counts in each partition. All records count in one that it lacks.
type cutover map[oracle.Source]int64

func (c cutover) counts(r stream.Record) bool {
	return r.Offset >= c[oracle.Source{Region: r.Region, Partition: r.Partition}]
}

// successor is a version of a stateless job that has the records from a cutover on.
type successor struct {
	version version
	from    cutover
}

// model computes a job's rows from its records, and from the cutovers that `job show` lists.
type model struct {
	shape      shape
	serving    version
	additions  map[string]cutover // by column
	successors []successor        // of the first version, in order
}

func (m model) String() string {
	return fmt.Sprintf("%v with the additions %v and the cutovers %v", m.serving, m.additions, m.successors)
}

// rows takes the records of each partition in order, those that were trimmed included.
func (m model) rows(records []stream.Record) ([]row, error) {
	rows := map[int64]row{}
	for _, r := range records {
		values, deleted, err := m.decode(r.Value)
		if err != nil {
			return nil, fmt.Errorf("record %s: %w", r, err)
		}
		switch key, v := values["k"], m.versionOf(r); {
		case !m.shape.takes(v, key):
		case m.shape == stateless:
			rows[values["id"]] = row{"id": values["id"], "n": int64(v.number)}
		case deleted:
			delete(rows, key)
		case m.shape == table:
			rows[key] = row{"k": key}
			m.add(rows[key], r, values)
		default:
			if rows[key] == nil {
				rows[key] = row{"k": key}
			}
			rows[key]["n"]++
			m.add(rows[key], r, values)
		}
	}
	return slices.Collect(maps.Values(rows)), nil
}

func (m model) decode(value []byte) (values row, deleted bool, err error) {
	if m.shape != table {
		err = json.Unmarshal(value, &values)
		return values, false, err
	}
	var change struct{ Before, After row }
	if err = json.Unmarshal(value, &change); change.After == nil {
		return change.Before, true, err
	}
	return change.After, false, err
}

func (m model) versionOf(r stream.Record) version {
	if m.shape != stateless {
		return m.serving
	}
	v := firstVersion
	for _, s := range m.successors {
		if !s.from.counts(r) {
			break
		}
		v = s.version
	}
	return v
}

// add adds a record's values to the columns in which it counts.
func (m model) add(to row, r stream.Record, values row) {
	for _, name := range m.serving.fields {
		if m.additions[name].counts(r) {
			to[name] += values[name]
		}
	}
}

// checkCutovers returns an error unless a record that was written after all changes counts in full. Otherwise a job that ignores
// a change could excuse that by its cutover.
func (m model) checkCutovers(last stream.Record) error {
	counts := lists.All(m.serving.fields, func(name string) bool { return m.additions[name].counts(last) })
	if !counts || m.versionOf(last).number != m.serving.number {
		return fmt.Errorf("a cutover lies after record %s, which was written after the last change", last)
	}
	return nil
}

// compare returns nil if two sets of rows are equal, and otherwise a *stage.Mismatch.
func compare(got, want []row) error {
	lines := func(rows []row) []string {
		return slices.Sorted(slices.Values(lists.Map(rows, func(r row) string { return fmt.Sprint(r) })))
	}
	return stream.CompareLines(lines(got), lines(want))
}

// consume returns the rows that a consumer of one region's sink ends with.
func (s shape) consume(topic []stream.Record) (rows []row, _ error) {
	last := map[string]int{}
	for i, r := range topic {
		last[string(r.Key)] = i
	}
	for i, r := range topic {
		if s != stateless && (last[string(r.Key)] != i || r.Value == nil) {
			continue
		}
		parsed, err := parseRow(r.Value)
		if err != nil {
			return nil, err
		}
		rows = append(rows, parsed)
	}
	return rows, nil
}

// withAppended returns the wanted rows of an append topic whose region may have missed a switch. The topic keeps the row that another
// version has made of a record, but it neither lacks a record nor has one twice.
func withAppended(want, appended []row) []row {
	byID := map[int64]row{}
	for _, r := range slices.Concat(want, appended) {
		byID[r["id"]] = r
	}
	return slices.Collect(maps.Values(byID))
}

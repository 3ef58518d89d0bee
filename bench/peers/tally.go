package peers

import (
	"bytes"
	"encoding/json/v2"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/jepsen/nexmark"
)

// Form says how the records of a topic make rows.
type Form uint8

// The forms.
const (
	Appends  Form = iota // each record is a row
	Upserts              // a record replaces the one with its key, and one without a value deletes it
	Versions             // those of a Watershed job, which no failure has reordered
)

// Digest stands for a set of rows, in any order.
type Digest struct {
	Rows int
	Hash uint64
}

// Tally follows the current rows of a topic. It keeps only their hashes.
type Tally struct {
	Digest

	form    Form
	printer nexmark.Printer
	line    []byte
	rows    map[uint64]row // by the hash of what names them
}

// row is what a Tally keeps of one.
type row struct {
	hash, shard, revision uint64
}

// NewTally returns an empty Tally of some columns. Without any, rows count by their text after the key, which only builds of
// Watershed have in common.
func NewTally(form Form, columns []string) *Tally {
	return &Tally{form: form, printer: nexmark.Printer{Columns: columns}, rows: map[uint64]row{}}
}

// Add takes the next record of a partition.
func (t *Tally) Add(key, value []byte) (err error) {
	var r row
	if t.form == Versions {
		if key, r, err = t.version(value); err != nil || key == nil {
			return err
		}
		if bytes.Contains(value, []byte(`"retracted":true`)) {
			value = nil
		}
	}
	name := xxh3.Hash(key)
	if t.form != Appends {
		t.remove(name)
	}
	if value == nil {
		return nil
	}
	switch {
	case t.printer.Columns != nil:
		t.line, err = t.printer.Append(t.line[:0], value)
		if err != nil {
			return err
		}
		value = t.line
	case t.form == Versions:
		value, _, _ = bytes.Cut(value[len(key):], []byte(`"revision":`))
	}
	r.hash = xxh3.Hash(value)
	t.Rows, t.Hash = t.Rows+1, t.Hash+r.hash
	if t.form != Appends {
		t.rows[name] = r
	}
	return nil
}

func (t *Tally) remove(name uint64) {
	if r, ok := t.rows[name]; ok {
		t.Rows, t.Hash = t.Rows-1, t.Hash-r.hash
		delete(t.rows, name)
	}
}

// version returns what names a job's row: its text up to the end of its key. If it is a sweep, version applies it and returns nil.
func (t *Tally) version(value []byte) (name []byte, r row, err error) {
	var end struct {
		Revision uint64 `json:"revision"`
		Shard    string `json:"shard"`
		Sweep    string `json:"sweep"`
	}
	key, revision := bytes.IndexByte(value, '}'), bytes.LastIndex(value, []byte(`"revision":`))
	if key < 0 || revision < 0 {
		return nil, r, fmt.Errorf("%.200s is no row of a job", value)
	}
	t.line = append(append(t.line[:0], '{'), value[revision:]...)
	if err := json.Unmarshal(t.line, &end); err != nil {
		return nil, r, fmt.Errorf("the row %.200s: %w", value, err)
	}
	r = row{shard: xxh3.HashString(end.Shard), revision: end.Revision}
	if end.Sweep == "" {
		return value[:key], r, nil
	}
	for name, old := range t.rows { // no window expires in a run, so a sweep covers all
		if old.shard == r.shard && old.revision < r.revision {
			t.remove(name)
		}
	}
	return nil, r, nil
}

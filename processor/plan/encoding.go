package plan

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
)

// Encoding says how the records of an Avro or Protobuf source are written.
type Encoding struct {
	Format schema.Format
	// Schema is the job's own, and Type that of its records. Both are nil if the job has none.
	Schema *schema.Schema
	Type   *schema.Type
	// Confluent says that each record names its writer's schema, which a schema registry has. Otherwise all are written with Type.
	Confluent bool
	JSON      bool // records that name no schema are JSON
}

// NeedsRegistry reports whether the input's records name their schemas.
func (in *Input) NeedsRegistry() bool {
	return in.Encoding != nil && in.Encoding.Confluent || in.ReadsKeySchemas()
}

// describe adds what an Avro or Protobuf source means. That includes what its schema says about the fields that the job reads,
// or the whole schema if nothing else says how Avro records are laid out.
func (e *Encoding) describe(d *description, prefix string, in *Input) {
	d.meaning(prefix+"framing", "%t", e.Confluent)
	d.meaning(prefix+"unframed", "%t", e.JSON)
	if e.Type == nil {
		return
	}
	var paths [][]string
	for _, f := range in.Fields {
		paths = append(paths, in.Path(f, After), in.Path(f, Before))
	}
	if in.Envelope != NoEnvelope {
		paths = append(paths, OpPath)
	}
	if in.CountsItems && !e.Confluent { // only the type of packed elements says how many there are
		for _, image := range []Image{After, Before} {
			paths = append(paths, append(in.Path(in.Fields[0], image), schema.Count))
		}
	}
	var layout schema.Hash
	if e.Format == schema.Avro && !e.Confluent {
		layout = e.Type.Written()
	}
	d.meaning(prefix+"schema", "%x %x", e.Type.Pinned(schema.NewWant(paths)), layout)
}

// CSVOptions say how a CSV source writes its records. Options that are not given are detected in a file, and follow RFC
// 4180 in a topic.
type CSVOptions struct {
	Separator byte // 0 where it is not given
	Decimal   byte // 0 where it is not given
	Thousands rune // 0 for none
	Nulls     []string
	Encoding  string // "" where it is not given
	Skip      int    // lines before a file's header; -1 where it is not given
	Escape    byte   // 0 for none
	Loose     bool   // quotes: loose
}

// Equal reports whether two sources write their records alike.
func (o *CSVOptions) Equal(other *CSVOptions) bool { return reflect.DeepEqual(o, other) }

// Notation returns how the source writes numbers.
func (o *CSVOptions) Notation() crdt.Notation {
	return crdt.NewNotation(cmp.Or(o.Decimal, '.'), o.Thousands)
}

// describe tells what is declared, in a form that does not depend on how it is written; nothing where nothing is.
func (o *CSVOptions) describe(d *description, prefix string) {
	for _, it := range []struct {
		name  string
		given bool
		value any
	}{
		{"separator", o.Separator != 0, o.Separator}, {"decimal", o.Decimal != 0, o.Decimal}, {"thousands", o.Thousands != 0, o.Thousands},
		{"nulls", o.Nulls != nil, fmt.Sprintf("%q", slices.Compact(slices.Sorted(slices.Values(o.Nulls))))},
		{"encoding", o.Encoding != "", o.Encoding}, {"escape", o.Escape != 0, o.Escape}, {"quotes", o.Loose, "loose"},
	} {
		if it.given {
			d.meaning(prefix+"csv."+it.name, "%v", it.value)
		}
	}
}

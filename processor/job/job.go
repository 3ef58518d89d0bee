// Package job defines what a job file means. It validates the file, compiles its expressions, and turns merged cells into
// rows. It is pure: no I/O, no clock, no environment.
package job

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/expr"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
)

// Bounds of a job file.
const (
	MaxFileBytes       = 1 << 20
	MaxExpressionBytes = expr.MaxBytes
	MaxSources         = 64
	MaxKeyParts        = 16
	MaxAggregates      = crdt.MaxColumns
	MaxDerived         = 256
	MaxFields          = 1024 // of one source
	MaxColumns         = 4096 // of one source
	MaxSinks           = 16
)

// NoMaxFuture is the MaxFuture or MaxPast of an Input without that limit.
const NoMaxFuture int64 = -1

// Job is a checked job file. It is immutable and safe for concurrent use. Durations are milliseconds.
type Job struct {
	Name   string
	File   []byte  // as it was parsed
	Inputs []Input // the file's sources, in order; a crdt.Source's Input is an index into it

	Fold *Fold // nil without; with one, Window says where its events wait, and there are no Aggregates

	Window     keyspace.Window
	Trigger    Trigger // of a global window
	Lateness   int64   // allowed_lateness
	Retention  int64   // never below Lateness
	MaxSession int64   // Retention unless the file says otherwise

	KeyNames   []string    // members of a row's key, in declared order
	Aggregates []Aggregate // of all inputs, in the order of the file; the columns of a Cell
	Derived    []Derived   // in order; each may use the key's members, the aggregates, and those before it
	Having     *Program    // nil without; over keys, aggregates and derived values, as derive

	Emit        Emit
	SideOutputs SideOutputs

	Pipe *Pipe // nil, unless the file is that of a pipe

	unfit    strict.ErrorList // for RequireNames
	labels   labels
	versions versions
	// The file has YAML aliases, or lists beyond the limits of an expression. Older builds read neither.
	aliases, longLists bool
}

// Input is one of a job's sources.
type Input struct {
	Index   int
	Topic   string
	Format  Format
	Columns []Column // CSV: declared columns, nil if the file's header names them
	CSV     CSVOptions
	Decoder uint16 // the pinned version of the format

	Encoding *Encoding // of Avro and Protobuf; else nil
	Envelope Envelope
	// SpelledTombstones says that `null` and {"schema":null,"payload":null} are tombstones: in JSON, from version 2 of envelopes on.
	SpelledTombstones bool
	Explode           string // the array, Fields[0], whose elements count one by one; "" without

	// What the job's pinned versions bring, where the input has a use for it.
	Connect     bool // JSON with the schema of Kafka Connect is read by that schema
	CountsItems bool // the array's elements count although no expression reads them
	OrdersRows  bool // first and last go by the order of a record's elements, or of its function's rows

	// Undoes says that an aggregate reads the row before a change or the kind of change, as one does that is meant to follow a table.
	Undoes bool

	// Fields are the members that anything below uses, each once. A decoded record is a []crdt.Value with a value for each
	// of them; an absent one is null, and is distinguished from null where KeyFields and Time need it.
	Fields    []Field
	Time      Time
	Bound     int64 // out_of_orderness
	MaxFuture int64 // NoMaxFuture where nothing is implausible
	MaxPast   int64 // the same
	IdleAfter int64

	Where     *Program   // nil without
	Process   *Process   // nil without; Key, KeyFields and the aggregates' arguments are then over its Fields
	Key       []*Program // in the order of Job.KeyNames
	KeyFields []int      // Fields that the key reads: a record that lacks one of them is invalid

	// FirstAggregate and Aggregates say which of the job's aggregates this input feeds: Job.Aggregates[FirstAggregate :
	// FirstAggregate+Aggregates]. In its cells all others stay empty.
	FirstAggregate int
	Aggregates     int

	at position // of the source in the file
}

// Format is how records are encoded.
type Format = recordformat.Format

// The formats.
const (
	JSON     = recordformat.JSON
	CSV      = recordformat.CSV
	Avro     = recordformat.Avro
	Protobuf = recordformat.Protobuf
)

var formatNames = recordformat.Names

// Column is a declared column of a CSV source.
type Column struct {
	Name string
	Type Type
}

// Type is the declared type of a column.
type Type uint8

// The types of columns. A field without a declared type is Untyped.
const (
	Untyped Type = iota
	Text
	Integer
	Float
	Boolean
)

var typeNames = []string{"", "text", "int", "float", "bool"}

// String returns the type's name in a job file.
func (t Type) String() string { return typeNames[t] }

// Field is a member of a record that a job reads.
type Field struct {
	Name string // of a CSV column, or a path of names into nested JSON objects, joined by dots
	Type Type   // the declared type of its CSV column
	// Number says that the job computes with the field or compares it.
	Number bool
	Own    Own  // what it is of the record, if not a field of its value
	Array  bool // it is the array that is exploded
	Item   bool // it is an element of that array, or a field of one
}

// Aggregate is one aggregate of a job: what a column of its cells holds.
type Aggregate struct {
	Name  string
	Input int // whose records it folds
	Op    crdt.Op
	Arg   *Program // over the Input's Fields; nil for count()
}

// Derived is one derived value of a row.
type Derived struct {
	Name    string
	Program *Program
}

// Emit says how rows leave a job.
type Emit struct {
	EveryRegion bool // else the owner alone
	// Partial says that windows fire without unreachable regions, PartialAfter milliseconds after they could have fired
	// with them; otherwise they wait.
	Partial      bool
	PartialAfter int64
	Sinks        []Sink
}

// Schema returns what the job's cells hold.
func (j *Job) Schema() *crdt.Schema {
	if j.Fold != nil {
		return &crdt.Schema{Ops: slices.Repeat([]crdt.Op{crdt.OpDistinct}, len(j.Fold.Events))}
	}
	s := &crdt.Schema{Spans: j.Window.Kind == keyspace.Session}
	s.Ops = lists.Map(j.Aggregates, func(a Aggregate) crdt.Op { return a.Op })
	return s
}

// InAnyOrder returns the job with sources whose watermark does not move until they end.
func (j *Job) InAnyOrder() *Job {
	held := *j
	held.Inputs = slices.Clone(j.Inputs)
	for i := range held.Inputs {
		held.Inputs[i].Bound = 1 << 60 // larger than any distance between event times
	}
	return &held
}

// Warnings lists what a job asks for and does not get, and what it gets without asking.
func (j *Job) Warnings() []string {
	return slices.Concat(j.returning(), j.recordWarnings(), j.triggerWarnings(), j.nameWarnings())
}

// RequireTopics checks what a job needs when its sources are topics: a CSV source must declare its columns, since a
// topic has no header line. filename is for the messages. The error is a strict.ErrorList.
func (j *Job) RequireTopics(filename string) error {
	var errs strict.ErrorList
	if f := j.Fold; f != nil && len(j.Emit.Sinks) == 0 {
		errs = append(errs, strict.Error{File: filename, Line: f.at.line, Column: f.at.column, What: "the fold's rows go nowhere: regions don't keep them for queries",
			Expected: "emit: {sinks: [{kafka: {topic: out}}]}"})
	}
	for _, in := range j.Inputs {
		if in.Format == CSV && in.Columns == nil {
			errs = append(errs, strict.Error{File: filename, Line: in.at.line, Column: in.at.column,
				What:     "the source " + in.Topic + " is csv from a topic, which has no header line",
				Expected: `columns, such as columns: {"Date/Time": text, Lat: float}`})
		}
	}
	if errs == nil {
		return nil
	}
	return errs.Sorted()
}

type position struct{ line, column int }

package job

import "github.com/watershed-db/watershed/processor/plan"

// The parts of a job. They are those of its plan, where their fields are described.
type (
	// Input is one of a job's sources.
	Input = plan.Input
	// Scope says where a job's state is kept.
	Scope = plan.Scope
	// Column is a name with a declared type.
	Column = plan.Column
	// Type is the declared type of a column.
	Type = plan.Type
	// Field is a member of a record that a job reads.
	Field = plan.Field
	// Own names what a record has besides its value.
	Own = plan.Own
	// Envelope says what is wrapped around the fields of a record.
	Envelope = plan.Envelope
	// Image names one of the two rows in Debezium's envelope.
	Image = plan.Image
	// Encoding says how the records of an Avro or Protobuf source are written.
	Encoding = plan.Encoding
	// CSVOptions say how a CSV source writes its records.
	CSVOptions = plan.CSVOptions
	// Time says where a record's event time is, and how it is written.
	Time = plan.Time
	// Process is a user's function between where and key: one record in, any number of rows out.
	Process = plan.Process
	// Taken is an argument of a function.
	Taken = plan.Taken
	// Aggregate is one aggregate of a job: what a column of its cells holds.
	Aggregate = plan.Aggregate
	// Derived is one derived value of a row.
	Derived = plan.Derived
	// Trigger says when rows of a global window are sent.
	Trigger = plan.Trigger
	// Fold is a user's function that gets each key's events in the order of their times, with a state and timers.
	Fold = plan.Fold
	// Pipe is what the file of a pipe says beside its one input.
	Pipe = plan.Pipe
	// Kept is a field of the record that a pipe writes beside what the function gives.
	Kept = plan.Kept
	// RowType is what the job file determines about the values in a column of rows. Every column may also hold null.
	RowType = plan.RowType
	// RowColumn is a column of a job's rows.
	RowColumn = plan.RowColumn
)

// The types of columns. A field without a declared type is Untyped.
const (
	Untyped = plan.Untyped
	Text    = plan.Text
	Integer = plan.Integer
	Float   = plan.Float
	Boolean = plan.Boolean
	Decimal = plan.Decimal
)

// What a Field can be of a record. The zero Own is a field of its value.
const (
	OwnTimestamp = plan.OwnTimestamp
	OwnKey       = plan.OwnKey
	OwnPartition = plan.OwnPartition
	OwnOffset    = plan.OwnOffset
	OwnHeader    = plan.OwnHeader
)

// The envelopes.
const (
	NoEnvelope          = plan.NoEnvelope
	Debezium            = plan.Debezium
	DebeziumWithDeletes = plan.DebeziumWithDeletes
)

// The images.
const (
	After  = plan.After
	Before = plan.Before
)

// The types of the columns of rows.
const (
	RowAny     = plan.RowAny
	RowBool    = plan.RowBool
	RowInt     = plan.RowInt
	RowFloat   = plan.RowFloat
	RowNumber  = plan.RowNumber
	RowText    = plan.RowText
	RowDecimal = plan.RowDecimal
	RowList    = plan.RowList
	RowTime    = plan.RowTime
)

// NoMaxFuture is the MaxFuture or MaxPast of an Input without that limit.
const NoMaxFuture = plan.NoMaxFuture

// HeaderPrefix begins the name of a field that is a header.
const HeaderPrefix = plan.HeaderPrefix

// OpPath is where Debezium's envelope says what has happened.
var OpPath = plan.OpPath

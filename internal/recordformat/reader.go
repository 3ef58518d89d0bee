package recordformat

// Reader names another engine's way to read JSON.
type Reader string

// The readers. Flink's are those that ignore parse errors.
const (
	Flink              Reader = "flink"
	FlinkISO           Reader = "flink-iso" // with times of ISO 8601
	RisingWave         Reader = "risingwave"
	RisingWaveDebezium Reader = "risingwave-debezium"
)

// Readers lists the readers.
var Readers = []Reader{Flink, FlinkISO, RisingWave, RisingWaveDebezium}

// IsFlink reports whether the reader is one of Flink's.
func (r Reader) IsFlink() bool { return r == Flink || r == FlinkISO }

// Instants says what RisingWave takes for a Timestamptz. By default that is a text with an offset, or a number whose size tells its unit.
type Instants string

// The other ways, by RisingWave's names.
const (
	Millis     Instants = "milli"
	Micros     Instants = "micro"
	OnlyTexts  Instants = "utc_string"
	LocalTexts Instants = "utc_without_suffix"
)

// AllInstants lists those ways.
var AllInstants = []Instants{Millis, Micros, OnlyTexts, LocalTexts}

// Declared is a field, or a part of one, with the type that a Reader takes it for.
type Declared struct {
	Name  string
	Type  Type
	Parts []Declared // the members of a row; the one element of an array, or value of a map
}

// Type is a type of another engine, by its name in a job file.
type Type string

// The types.
const (
	Any         Type = "any" // it stays as it is written
	Boolean     Type = "boolean"
	Tinyint     Type = "tinyint"
	Smallint    Type = "smallint"
	Int         Type = "int"
	Bigint      Type = "bigint"
	Double      Type = "double"
	Decimal     Type = "decimal"
	Text        Type = "text"
	JSONB       Type = "jsonb"
	Date        Type = "date"
	Timestamp   Type = "timestamp"
	Timestamptz Type = "timestamptz"

	Row   Type = "row"
	Array Type = "array"
	Map   Type = "map"
	// Columns is a record, or an envelope within it. Unlike a row it outlasts a part that does not fit.
	Columns Type = "columns"
)

// SingleTypes lists the types without parts.
var SingleTypes = []Type{Any, Boolean, Tinyint, Smallint, Int, Bigint, Double, Decimal, Text, JSONB, Date, Timestamp, Timestamptz}

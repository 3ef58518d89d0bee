// Package schema names the types of Avro and Protobuf schemas that processor/job and processor/bounded show to other programs.
// They are defined in internal/schema, which Watershed's own packages import.
package schema

import "github.com/watershed-db/watershed/internal/schema"

// A schema and its parts.
type (
	Field      = schema.Field
	File       = schema.File
	Format     = schema.Format
	Hash       = schema.Hash
	Kind       = schema.Kind
	Logical    = schema.Logical
	Registered = schema.Registered
	Schema     = schema.Schema
	Type       = schema.Type
	Want       = schema.Want
	Writers    = schema.Writers
)

// The values of Format.
const (
	Avro     = schema.Avro
	Protobuf = schema.Protobuf
)

// The values of Kind.
const (
	Null     = schema.Null
	Bool     = schema.Bool
	Int      = schema.Int
	Long     = schema.Long
	Float    = schema.Float
	Double   = schema.Double
	Bytes    = schema.Bytes
	String   = schema.String
	Fixed    = schema.Fixed
	Enum     = schema.Enum
	Record   = schema.Record
	Array    = schema.Array
	Map      = schema.Map
	Union    = schema.Union
	Uint32   = schema.Uint32
	Uint64   = schema.Uint64
	Sint32   = schema.Sint32
	Sint64   = schema.Sint64
	Fixed32  = schema.Fixed32
	Fixed64  = schema.Fixed64
	Sfixed32 = schema.Sfixed32
	Sfixed64 = schema.Sfixed64
)

// The values of Logical.
const (
	Decimal         = schema.Decimal
	UUID            = schema.UUID
	Date            = schema.Date
	TimestampMillis = schema.TimestampMillis
	TimestampMicros = schema.TimestampMicros
	TimestampNanos  = schema.TimestampNanos
	Timestamp       = schema.Timestamp
	Wrapper         = schema.Wrapper
)

// Each stands for an array's elements in a path of NewWant.
const Each = schema.Each

// Parse reads a schema from its files.
func Parse(format Format, files []File) (*Schema, error) { return schema.Parse(format, files) }

// NewWant returns the fields that paths name.
func NewWant(paths [][]string) *Want { return schema.NewWant(paths) }

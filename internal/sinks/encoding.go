package sinks

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/sqltype"
)

// Encoding says how the keys or the values of a flat topic differ from the default of their format.
type Encoding struct {
	Style   JSONStyle
	Subject string // in the schema registry
	Schema  string // of Avro
}

// SubjectTopics returns the subjects that a sink names, without -key or -value. Whoever registers a schema there changes what the
// consumers of such a topic get, so grants treat each as a topic.
func SubjectTopics(s Sink) (topics []string) {
	f := TraitsOf(s).Flat
	if f == nil {
		return nil
	}
	for _, subject := range []string{f.KeyEncoding.Subject, f.ValueEncoding.Subject} {
		if subject != "" {
			topics = append(topics, subjectSuffix.ReplaceAllString(subject, ""))
		}
	}
	return topics
}

var subjectSuffix = regexp.MustCompile(`-(key|value)$`)

// JSONStyle is a set of ways in which other engines write the same JSON.
type JSONStyle uint8

// The styles.
const (
	OmitNulls     JSONStyle = 1 << iota // a null field of a row is left out
	ShortDecimals                       // 10.00 is 1E+1, and 0.50 is 0.5
	Java                                // escapes and floats are those of the library Jackson
	SortedFields                        // the fields of a row are in the order of their names

	// JSONStyles is the number of different sets.
	JSONStyles
)

// styleNames are in job files and in the headers of records, so they never change.
var styleNames = []string{"omit_nulls", "short_decimals", "java", "sorted"}

// Has reports whether a style is in the set.
func (s JSONStyle) Has(style JSONStyle) bool { return s&style != 0 }

// String returns what ParseJSONStyle reads.
func (s JSONStyle) String() string {
	var names []string
	for i, name := range styleNames {
		if s.Has(1 << i) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// ParseJSONStyle reads names with commas between them, and reports whether it knows all.
func ParseJSONStyle(text string) (s JSONStyle, ok bool) {
	for name := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ' ' }) {
		i := slices.Index(styleNames, name)
		if i < 0 {
			return 0, false
		}
		s |= 1 << i
	}
	return s, true
}

// The partitioners of a flat topic.
const (
	Murmur2        = "murmur2" // the default of Kafka's Java client
	CRC32          = "crc32"   // the default of librdkafka
	FirstPartition = "first"
)

// Partitioners lists them.
var Partitioners = []string{Murmur2, CRC32, FirstPartition}

var subjectPattern = regexp.MustCompile(`^[\w:][\w.:-]{0,499}$`)

// parseEncodingOf reads the fields for keys or values, whose names begin with a prefix.
func parseEncodingOf(m map[string]Field, prefix, format string, columns []FlatColumn) (e Encoding) {
	read := func(name, onlyFor, expected string) (_ Field, text string, ok bool) {
		f := m[prefix+name]
		switch {
		case !f.Given():
		case format != onlyFor || columns == nil:
			f.FailAtName("columns with the "+prefix+"format "+onlyFor, "%s would have no effect", f.Path())
		default:
			text, ok = f.Text(expected)
		}
		return f, text, ok
	}
	styles := "some of " + strings.Join(styleNames, ", ") + ", with commas between them"
	if f, text, ok := read("json_style", "json", styles); ok {
		e.Style, ok = ParseJSONStyle(text)
		if !ok {
			f.Fail(styles, "%s is %q", f.Path(), f.Shorten(text))
		}
	}
	const subjects = "a name of letters, digits and _ . : -"
	if f, text, ok := read("subject", "avro", subjects); ok {
		e.Subject = text
		if !subjectPattern.MatchString(text) {
			f.Fail(subjects, "%s is %q", f.Path(), f.Shorten(text))
		}
	}
	schemas := "the schema of a record with the fields " + strings.Join(namesOf(columns), ", ")
	if f, text, ok := read("avro_schema", "avro", schemas); ok {
		s, err := ParseAvro(text)
		if err == nil {
			_, err = AvroColumns(columns, s.Types[0])
		}
		if err != nil {
			f.Fail(schemas, "%s: %.300v", f.Path(), err)
		} else {
			e.Schema = text
		}
	}
	return e
}

// ParseAvro reads the schema of a flat topic's keys or values.
func ParseAvro(text string) (*schema.Schema, error) {
	return schema.Parse(schema.Avro, []schema.File{{Name: "row.avro", Text: text}})
}

// WritesEnums reports whether the encoding's schema has an enum for one of its columns.
func (e Encoding) WritesEnums() bool {
	if e.Schema == "" {
		return false
	}
	s, err := ParseAvro(e.Schema)
	return err == nil && HasEnum(s.Types[0])
}

// HasEnum reports whether there is an enum within a type. AvroColumns must have accepted it, so that it is not recursive.
func HasEnum(t *schema.Type) bool {
	return t != nil && (t.Kind == schema.Enum || HasEnum(t.Items) || slices.ContainsFunc(t.Branches, HasEnum) ||
		slices.ContainsFunc(t.Fields, func(f schema.Field) bool { return HasEnum(f.Type) }))
}

// AvroColumns returns columns as a record of Avro has them: in its order, and with its types. It fails unless each field is one column.
func AvroColumns(columns []FlatColumn, record *schema.Type) (fitted []FlatColumn, _ error) {
	if record.Kind != schema.Record || len(record.Fields) != len(columns) {
		return nil, fmt.Errorf("the Avro schema %s has %d fields, and the sink has %d columns: it must be a record with one field per column", record, len(record.Fields), len(columns))
	}
	for _, field := range record.Fields {
		c, ok := lists.Find(columns, func(c FlatColumn) bool { return SchemaName(c.Name) == field.Name })
		if !ok {
			return nil, fmt.Errorf("the field %s of the Avro schema is not a column of the sink: give each field the name of one of the sink's columns", field.Name)
		}
		if !c.fitAvro(field.Type) {
			return nil, fmt.Errorf("the Avro schema does not match the sink: the field %s is %s, and its column is %s; change the field's type in the Avro schema to match the column's type", field.Name, field.Type, c)
		}
		fitted = append(fitted, c)
	}
	return fitted, nil
}

var (
	// avroKinds has the kinds that a type of column can be written as.
	avroKinds = map[sqltype.Kind][]schema.Kind{
		sqltype.Bool: {schema.Bool}, sqltype.Int: {schema.Long}, sqltype.Float: {schema.Double}, sqltype.Decimal: {schema.Bytes},
		sqltype.Text: {schema.String, schema.Enum}, sqltype.Bytes: {schema.Bytes},
		sqltype.Date: {schema.Int}, sqltype.Timestamp: {schema.Long}, sqltype.Timestamptz: {schema.Long},
	}
	narrowAvroKinds = map[sqltype.Kind][]schema.Kind{sqltype.Int: {schema.Int, schema.Long}, sqltype.Float: {schema.Float}}
	avroForms       = map[sqltype.Form]schema.Kind{sqltype.ArrayForm: schema.Array, sqltype.MapForm: schema.Map, sqltype.RowForm: schema.Record}
	avroPlaces      = map[schema.Logical]int{schema.TimestampMillis: 3, schema.LocalMillis: 3, schema.TimestampMicros: 6, schema.LocalMicros: 6}
)

// fitAvro changes the column so that it is written as a type, and reports whether it can be.
func (c *FlatColumn) fitAvro(t *schema.Type) bool {
	c.NotNull = t.Kind != schema.Union
	if t.Kind == schema.Union {
		c.NullBranch = slices.IndexFunc(t.Branches, func(b *schema.Type) bool { return b.Kind == schema.Null })
		if len(t.Branches) != 2 || c.NullBranch < 0 {
			return false
		}
		t = t.Branches[1-c.NullBranch]
	}
	kinds := avroKinds
	switch {
	case c.Kind == sqltype.List:
		return t.Kind == avroForms[c.Form] && c.fitAvroParts(t)
	case c.Narrow:
		kinds = narrowAvroKinds
	}
	if !slices.Contains(kinds[c.Kind], t.Kind) {
		return false
	}
	switch c.Kind {
	case sqltype.Text:
		c.Symbols = t.Symbols
		return t.Kind == schema.String || len(t.Symbols) > 0
	case sqltype.Decimal:
		return t.Logical == schema.Decimal && t.Scale == c.Places && t.Precision >= c.Digits
	case sqltype.Date:
		return t.Logical == schema.Date
	case sqltype.Timestamp, sqltype.Timestamptz:
		needed := min(c.Places, 6)
		c.Places = avroPlaces[t.Logical]
		return c.Places > 0 && c.Places >= needed
	}
	return true
}

// fitAvroParts is fitAvro for the parts of a nested column.
func (c *FlatColumn) fitAvroParts(t *schema.Type) bool {
	if c.Form != sqltype.RowForm {
		c.Parts = slices.Clone(c.Parts)
		return len(c.Parts) == 1 && c.Parts[0].fitAvro(t.Items)
	}
	order := namesOf(c.Parts) // the members of a nested row go by position
	parts, err := AvroColumns(c.Parts, t)
	c.Parts = parts
	return err == nil && slices.Equal(namesOf(parts), order)
}

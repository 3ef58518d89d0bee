package sqljob

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// ofMetadata returns the column of a declaration with METADATA.
func (s *source) ofMetadata(def sql.ColumnDef) (*column, error) {
	from := def.Metadata.Text
	own := sql.Name{Pos: def.Name.Pos, Text: def.Name.Text, Written: "$" + from}
	switch kind, member, _ := strings.Cut(from, "."); {
	case kind == "key" && s.format != "csv":
		if t, _ := scalar.TypeOf(def.Type); member == "" && (t.Nested != nil || t.IsJSON()) {
			return nil, sql.Errorf(def.Type, sql.Unsupported, "a column for each field, with METADATA FROM 'key.NAME'; or TEXT", "the whole key can't have this type")
		}
		s.takeFromKey(def.Name, cmp.Or(member, plan.WholeKey))
		return s.stored(def)
	case kind == "field" && member != "":
		def.Name.Written = member
		return s.stored(def)
	case kind == "envelope" && member != "", from == "headers":
		if kind == "envelope" && s.envelope == "" {
			return nil, sql.Errorf(def.Metadata, sql.WrongValue, "the option envelope = 'debezium'", "the source has no envelope")
		}
		if from == "headers" && def.Type.Name != "map" {
			return nil, sql.Errorf(def.Type, sql.WrongType, "MAP<TEXT, TEXT>; or METADATA FROM 'headers.NAME'", "the headers have another type")
		}
		if t, _ := scalar.TypeOf(def.Type); t.IsTime() && strings.HasSuffix(from, "ts_ms") {
			return &column{Expr: scalar.Unpack(s.reference(own.Written), timestamp)}, nil
		}
		def.Name = own
		return s.stored(def)
	case from == "topic":
		return s.castColumn(&column{Expr: scalar.Quoted(s.topic)}, def.Type)
	case s.newMetadata(own.Written) == nil:
		return nil, sql.Errorf(def.Metadata, sql.Unsupported, "timestamp, partition, offset, topic, headers, headers.NAME, key, key.FIELD or envelope.FIELD",
			"the metadata %q is not supported here", strict.Shorten(from))
	}
	c := s.newMetadata(own.Written)
	c.logged = from == "timestamp"
	return s.castColumn(c, def.Type)
}

// castColumn returns a column in the type that it is declared with. A time as a number is its milliseconds.
func (s *source) castColumn(c *column, to sql.Type) (*column, error) {
	t, err := scalar.ColumnType(to)
	switch {
	case err != nil || (t.Base() == c.Type.Base() && !t.IsDate() && !t.IsTextual()):
		return c, err
	case c.Type.IsTime() && t.Kind == sqltype.Int:
		return &column{Expr: scalar.Pack(c.Expr)}, nil
	}
	x, err := scalar.Translate(&sql.Cast{Pos: to.Pos, X: c.at(to), To: scalar.AsRead(to)}, sqltype.Type{}, s.scope)
	return &column{Expr: x.As(scalar.AsDeclared(x.Type, to))}, err
}

// takeFromKey has a field read from the record's key, unless it is already.
func (s *source) takeFromKey(field sql.Name, from string) {
	if !slices.Contains(s.fromKey, field.Written) {
		s.fromKey = append(s.fromKey, field.Written)
		s.appendTo(mapping(field, "key_fields"), text(field, field.Written, from))
	}
}

// settleKeyFields has the primary key of upserts read as other columns of the key are, if there are any, or if the key has no fields.
// It drops a key_format that nothing needs.
func (s *source) settleKeyFields() error {
	format := cmp.Or(optionAt(s.create.Options, "key_format"), new(sql.Literal))
	whole := format.Text == "text" || format.Text == "int"
	switch upserts := s.envelope == "upsert"; {
	case s.format == "csv" && format.Text != "text": // the job's parser reports it
	case !upserts && s.fromKey == nil:
		s.node.drop("key_format")
	case upserts && whole && len(s.key) > 1:
		return sql.Errorf(format, sql.WrongValue, "a PRIMARY KEY of one column", "a key of the format %s has no fields", format.Text)
	case upserts && (whole || s.fromKey != nil):
		for i, c := range s.key {
			from := c.field
			if from == "" {
				return sql.Errorf(s.create.Key[i], sql.Unsupported, "a stored column", "this PRIMARY KEY is computed")
			}
			if whole || from == plan.WholeKey {
				from = plan.WholeKey
			}
			s.takeFromKey(sql.Name{Pos: s.create.Key[i].Pos, Written: c.field}, from)
		}
	}
	return nil
}

// breakTies has a ranking by the log's timestamp go by the offset too.
func (r *ranking) breakTies(s *stage) {
	if len(r.order) == 0 || r.ties() {
		return
	}
	last := r.order[len(r.order)-1]
	if c := columnOf(last.Expr); c != nil && c.logged && !s.grouped && !r.isLogOrder(c.source) {
		last.Expr = c.source.find(sql.Name{Written: "$offset"}).at(last.Expr)
		r.order = append(slices.Clip(r.order), last)
	}
}

// isLogOrder reports whether the order of events decides the ranking's ties. Only it knows the order of one record's rows.
func (r *ranking) isLogOrder(s *source) bool {
	return len(r.order) == 1 && s.isEventTime(r.order[0].Expr) && (!r.order[0].Descending || s.explodes)
}

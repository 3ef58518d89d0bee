package sqljob

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// nestedColumn declares a column of a type with parts, or of another that is read from the record as it is written.
func (s *source) nestedColumn(def sql.ColumnDef, t sqltype.Type) (*column, error) {
	field := def.Name.Written
	n, err := s.typeNode(field, def.Type, t)
	if err != nil {
		return nil, ofColumn(def, err)
	}
	s.appendTo(mapping(def.Name, "columns"), n)
	return &column{Expr: s.reference(field).As(t), field: field, parts: def.Type.Parts}, nil
}

// typeNode returns such a type, or one within it, as a job file has it.
func (s *source) typeNode(name string, written sql.Type, t sqltype.Type) (*node, error) {
	switch {
	case t.Is(sqltype.RowForm):
		members := mapping(written, "row")
		for i, part := range written.Parts {
			n, err := s.typeNode(part.Name.Written, part.Type, t.Nested.Parts[i])
			if err != nil {
				return nil, err
			}
			members.add(n)
		}
		return mapping(written, name, members), nil
	case t.Nested != nil:
		last := len(written.Parts) - 1
		n, err := s.typeNode(written.Name, written.Parts[last].Type, t.Nested.Parts[last])
		return mapping(written, name, n), err
	case t.IsJSON():
		return text(written, name, "json"), nil
	case t.IsDate():
		return text(written, name, "date"), nil
	case t.Kind == sqltype.Inet:
		return nil, sql.Errorf(written, sql.Unsupported, "TEXT, and a cast where it is used", "a nested INET is not supported")
	case t.IsTextual():
		return s.textualNode(name, written, t), nil
	case t.IsTime():
		form := mapping(written, "time", lists.Filter(s.clock.parts, isTimeForm)...)
		if t.Micros {
			form.name = "time_us"
		}
		if unit, _ := s.debeziumUnit(sql.ColumnDef{Name: sql.Name{Text: name}, Type: written}); form.parts == nil && unit != "" {
			form.add(text(written, "unit", unit))
		}
		if form.parts == nil {
			return text(written, name, form.name), nil
		}
		return mapping(written, name, form), nil
	case t.Kind == sqltype.Decimal && t.Scale < 0:
		return text(written, name, "numeric"), nil
	case t.Kind == sqltype.Decimal:
		return text(written, name, fmt.Sprintf("decimal(%d,%d)", written.Args[0], t.Scale)), nil
	case name == "array" && slices.Contains(shortIntegers, written.Name) && s.readsDebezium():
		return text(written, name, "smallint"), nil
	case scalar.IsPadded(written):
		return nil, sql.Errorf(written, sql.Unsupported, "VARCHAR, and a cast where spaces at its end must not count", "a nested CHAR is not supported")
	case t.IsInterval():
		return nil, sql.Errorf(written, sql.Unsupported, "TEXT, and a cast where it is used", "a nested INTERVAL is not supported")
	}
	return text(written, name, typeNames[t.Base()]), nil
}

// isTimeForm reports whether an option of time.* says how times are written.
func isTimeForm(n *node) bool { return n.name == "unit" || n.name == "layout" || n.name == "zone" }

// mayNameMember reports whether a name with dots may end in the member of a row.
func mayNameMember(path []sql.Name) bool { return len(path) > 1 && len(path) <= job.MaxNesting+2 }

// member returns the column of a member of a topic's row, or nil. That of a stored row is a field of its own, so the rest of the row is
// neither decoded nor kept. c may be nil.
func (c *column) member(name string) *column {
	if c == nil || c.source == nil || c.Type.Member(name) < 0 {
		return nil
	}
	s, i := c.source, c.Type.Member(name)
	own := c.Type.Nested.Names[i]
	field := cmp.Or(c.field, c.String()) + "." + own.Written
	if known := s.metadata[" "+field]; known != nil {
		return known
	}
	m := &column{Expr: scalar.MemberOf(c.Expr, i)}
	declared := slices.ContainsFunc(s.create.Columns, func(def sql.ColumnDef) bool { return def.Name.Written == field })
	if c.parts != nil && !declared && !strings.Contains(own.Written, ".") {
		if stored, err := s.stored(sql.ColumnDef{Name: sql.Name{Pos: c.parts[i].Name.Pos, Text: field, Written: field}, Type: c.parts[i].Type}); err == nil {
			m = stored
			m.Type = s.asDeclared(m.Type, c.parts[i].Type)
		}
	}
	m.name = own.Text
	m.given = c.given
	return s.derive(field, m)
}

// derive adds a column that no declaration names. key tells it from others.
func (s *source) derive(key string, c *column) *column {
	c.source = s
	c.derived = true
	s.metadata[" "+key] = c
	return c
}

// orNull returns the expression that converts a field, which gives null where it fails if the source says so. An event time must be right.
func (s *source) orNull(def sql.ColumnDef, x scalar.Expr) scalar.Expr {
	if s.mistyped != string(plan.ConvertOrNull) || def.Name.Text == s.watermarked {
		return x
	}
	return scalar.Call("try", x.Type, x)
}

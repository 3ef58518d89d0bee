package mysql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit/internal/rounding"
)

// warnOfColumns names the columns that would not store the job's values as they are, also those that are yet to be created.
func (t *table) warnOfColumns(s *schema) {
	for _, c := range t.columns {
		f, found := s.field(c.declared.Name)
		switch {
		case found:
		case c.declared.Kind == sqltype.Decimal && (c.declared.Digits == 0 || c.declared.Places > decimalPlaces):
			f = field{dataType: "decimal", fullType: strings.ToLower(fixedType(c.declared)), scale: decimalPlaces}
		case t.typeFor(c, s) == "JSON" && !s.mariaDB: // which keeps a text
			f = field{dataType: "json", fullType: "json"}
		}
		f.capacity().Warn(t.spec, c.quoted()+" "+f.fullType+" of table "+t.String(), c.declared, c.inKey)
	}
	t.warnOfSpecials(s)
}

// warnOfSpecials names the columns of floats and times that the job copies from a database. MySQL has no special values.
func (t *table) warnOfSpecials(s *schema) {
	copied := t.spec.Stage.Plan.Copied()
	narrow := lists.Filter(t.columns, func(c *column) bool {
		f, found := s.field(c.declared.Name)
		typed := !found || (f.family() != texts && f.family() != documents)
		return typed && slices.Contains(copied, c.declared.From) && (c.declared.Kind == sqltype.Float || c.declared.Kind.Base() == sqltype.Timestamptz)
	})
	if len(narrow) > 0 && t.spec.Alters != nil {
		t.spec.Alters(fmt.Sprintf("table %s can't hold NaN, infinity, or years outside 1 to 9999 in %s: if the source has such values, as only PostgreSQL can, "+
			"their rows are rejected. To keep them, use columns of text", t, join(narrow, ", ", (*column).quoted)))
	}
}

func (f *field) capacity() rounding.Capacity {
	switch family := f.family(); {
	case f.dataType == "float":
		return rounding.Float32
	case family == floats:
		return rounding.Float64
	case family == integers, family == decimals:
		return rounding.Places(max(f.scale, 0))
	case f.dataType == "date":
		return rounding.Days
	case family == instants, family == clocks:
		return rounding.Seconds(f.scale)
	case family == documents:
		return rounding.Doubles
	case family == binaries:
		return rounding.Bytes
	}
	return rounding.Capacity{}
}

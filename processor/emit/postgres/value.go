package postgres

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// givenBy returns what is known of a member of the job's rows without a flat column for it.
func givenBy(spec emit.Spec, member plan.RowColumn) sinks.FlatColumn {
	given, _ := lists.Find(slices.Concat(spec.Documents, spec.Stage.Documents()), func(d sinks.FlatColumn) bool { return d.From == member.Name })
	if given.Parts == nil {
		plain := sinks.Column{Type: member.Type.String(), Scale: member.Scale}.Flat()
		plain.JSON = given.JSON
		return plain
	}
	return given
}

// mayBeText reports whether a member holds JSON only where a script's engine would have the server parse its texts.
func mayBeText(spec emit.Spec, member plan.RowColumn) bool {
	return slices.ContainsFunc(spec.Documents, func(d sinks.FlatColumn) bool { return d.From == member.Name && d.Kind == sqltype.Text })
}

// declare adds what a flat table's sink says of a column.
func (c *column) declare(declared sinks.FlatColumn, f *sinks.Flat) {
	if declared.Parts == nil {
		declared.JSON = declared.JSON || c.given.JSON
	}
	if declared.HasJSON() || !c.given.HasJSON() {
		c.given = declared
	}
	switch {
	case declared.Kind == sqltype.Bytes:
		c.takes = slices.Concat([]string{"bytea"}, texts)
	case declared.Kind != sqltype.Timestamp || f.Zone == "":
	case c.unique: // two local times may be one instant, and windows are read back by their bounds
		c.takes = slices.Concat(timeShape.takes[1:], texts)
	default:
		c.zone = stored.ZoneOf(f)
	}
}

// cell returns the text that the server reads as a value of the column.
func (c *column) cell(v crdt.Value) pgtype.Text {
	switch k := v.Kind(); {
	case k == crdt.KindNull:
		return pgtype.Text{}
	case k == crdt.KindList && !v.IsObject() && strings.HasSuffix(c.Type, "[]"):
		return text(string(c.appendArray(nil, &c.given, v)))
	case (k == crdt.KindText || k == crdt.KindRaw) && !c.json():
		return text(c.spell(v.Text()))
	case c.Type == bit:
		return text(c.bits(v))
	case c.json() && (!c.mayBeText || json.Valid([]byte(v.Text()))):
		return text(string(rows.AppendAsDocument(nil, &c.given, v)))
	}
	var buf [32]byte
	return text(string(v.AppendJSON(buf[:0])))
}

// spell returns a text, unless the sink says that it stands for something else in a column of this type. What it can't read is left to
// the server to refuse.
func (c *column) spell(s string) string {
	switch {
	case c.given.Base64 && c.Type == "bytea":
		b, err := base64.StdEncoding.DecodeString(s)
		if err != nil {
			return `\x?` + s
		}
		return fmt.Sprintf(`\x%x`, b)
	case isFar(s) && (c.Type == "date" || strings.HasPrefix(c.Type, "timestamp")):
		if t, ok := special.ParseTime(s); ok {
			return t.InPostgres(time.RFC3339Nano)
		}
	case c.zone != nil && c.Type == timeShape.takes[0]:
		if local, err := time.Parse(time.RFC3339, s); err == nil {
			return stored.InstantOf(local, c.zone).Format(time.RFC3339Nano)
		}
	}
	return s
}

// isFar reports whether a time's year is one that the server spells in another way than ISO 8601.
func isFar(s string) bool {
	return strings.HasPrefix(s, "+") || strings.HasPrefix(s, "-") || strings.HasPrefix(s, "0000")
}

// bits returns a flag or a whole number with the length of a bit(n).
func (c *column) bits(v crdt.Value) string {
	size, _ := sizeOf(c.Sized)
	if v.Kind() == crdt.KindBool {
		v = map[bool]crdt.Value{false: crdt.Int(0), true: crdt.Int(1)}[v.Bool()]
	}
	if whole, ok := v.AsDecimal(); ok && whole.Scale() == 0 {
		return fmt.Sprintf("%0*b", size, whole.BigUnits())
	}
	return string(v.AppendJSON(nil))
}

var inArray = strings.NewReplacer(`"`, `\"`, `\`, `\\`)

// appendArray appends a list as the literal of an array. Lists within it are further dimensions, unless its items are JSON.
func (c *column) appendArray(b []byte, of *sinks.FlatColumn, list crdt.Value) []byte {
	items := column{storedType: storedType{Type: strings.TrimSuffix(c.Type, "[]"), Sized: c.Sized}}
	if of.Form == sqltype.ArrayForm {
		items.given = of.Parts[0]
	}
	b = append(b, '{')
	start := len(b)
	for item := range list.Items() {
		if len(b) > start {
			b = append(b, ',')
		}
		switch {
		case item.IsNull():
			b = append(b, "NULL"...)
		case item.Kind() == crdt.KindList && !item.IsObject() && !items.json():
			b = c.appendArray(b, &items.given, item)
		default:
			b = append(append(append(b, '"'), inArray.Replace(items.cell(item).String)...), '"')
		}
	}
	return append(b, '}')
}

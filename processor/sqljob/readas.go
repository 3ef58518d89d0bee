package sqljob

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// declareForReader tells the reader of the option read_as, if there is one, the type of a column that a record's value or key has.
func (s *source) declareForReader(def sql.ColumnDef) {
	has := func(name string) bool { return hasOption(s.create.Options, "read_as", name) }
	if !(has("value") || has("key") || has("missing")) || def.As != nil {
		return
	}
	if def.Metadata != nil && !strings.HasPrefix(def.Metadata.Text, "key.") {
		return
	}
	n := s.foreignType(def.Name.Written, def.Type)
	// Flink's job fails where an event time is null, so no other form of it can give other rows.
	if def.Name.Text == s.watermarked && recordformat.Reader(textAt(s.create.Options, "read_as.value")).IsFlink() {
		n = text(def.Type, def.Name.Written, string(recordformat.Any))
	}
	s.node.member(mapping(def.Name, "read_as")).member(mapping(def.Name, "types")).add(n)
}

// foreignType returns a type as read_as has it. Times and decimals stay as they are if the source says how they are written.
func (s *source) foreignType(name string, written sql.Type) *node {
	switch {
	case written.Name == "row":
		members := mapping(written, "row")
		for _, part := range written.Parts {
			members.add(s.foreignType(part.Name.Written, part.Type))
		}
		return mapping(written, name, members)
	case written.Parts != nil:
		return mapping(written, name, s.foreignType(written.Name, written.Parts[len(written.Parts)-1].Type))
	}
	t := transpile.Flink.TypeOf(written) // both engines have the same names
	kind, _, _ := strings.Cut(t.String(), "(")
	switch {
	case t.IsFloat():
		kind = string(recordformat.Double)
	case t.IsTimestamp() && s.times != timeForm{},
		t.IsDecimal() && textAt(s.create.Options, "decimals") == "base64",
		!slices.Contains(recordformat.SingleTypes, recordformat.Type(kind)):
		kind = string(recordformat.Any)
	}
	return text(written, name, kind)
}

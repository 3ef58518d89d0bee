package sinks

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/zone"
)

// databaseFields say how a flat table of a SQL database gets values whose meaning depends on the types of its columns.
var databaseFields = []string{"time_zone", "base64"}

func (f *Flat) parseDatabaseFields(m map[string]Field) {
	if field := m["time_zone"]; field.Given() {
		const expected = "a name such as Europe/Zurich"
		var ok bool
		f.Zone, ok = field.Text(expected)
		if ok && !zone.Known(f.Zone) {
			field.Fail(expected, "%s is %q", field.Path(), field.Shorten(f.Zone))
		}
	}
	field := m["base64"]
	if !field.Given() || f.Columns == nil {
		return
	}
	const expected = "columns of texts, between commas"
	names, _ := field.Text(expected)
	for name := range strings.SplitSeq(names, ",") {
		isNamed := func(c FlatColumn) bool { return c.Name == strings.TrimSpace(name) && c.Kind == sqltype.Text }
		if !slices.ContainsFunc(f.Columns, isNamed) {
			field.Fail(expected, "%s has %q", field.Path(), field.Shorten(name))
		}
		for _, columns := range [][]FlatColumn{f.Columns, f.Key} {
			if i := slices.IndexFunc(columns, isNamed); i >= 0 {
				columns[i].Base64 = true
			}
		}
	}
}

package sharing

import (
	"strings"
	"testing"
)

func TestASinkKeepsTheKeysAndTheJSONThatItHas(t *testing.T) {
	const (
		flat      = "{kafka: {topic: a, form: append, columns: {k: any, doc: json}}}"
		documents = "types: {doc: jsonb},"
	)
	for _, c := range []struct{ sink, from, to, want string }{
		{a, "hide: [l],", "hide: [l],", ""},
		{a, "row_keys: plain,", "hide: [l], row_keys: plain,", ""},
		{a, "row_keys: plain,", "hide: [l],", "has rows with the plain key (k, l)"},
		{table, "hide: [l],", "hide: [k],", "has rows with the key (k, row)"},
		{flat, "row_keys: plain,", "hide: [l],", ""},
		{flat, "json_columns: text,", "", "has its JSON columns as strings"},
		{flat, "json_columns: text,", "json_columns: document,", ""},
		{a, "json_columns: text,", documents, "has its JSON columns as strings"},
		{a, "json_columns: text,", "", ""},
		{table, "json_columns: text,", documents, ""},
	} {
		const aggregates = "n: count(), doc: last(string(doc))"
		before := file(t, c.sink, "name: j,", "name: j, "+c.from, "n: count()", aggregates)
		next := file(t, c.sink, "name: j,", "name: j, "+c.to, "n: count()", aggregates)
		if why := Rekeyed(next.Emit.Sinks[0], next, before); !strings.HasPrefix(why, c.want) || (why == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, why)
		}
	}
}

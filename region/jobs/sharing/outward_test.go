package sharing

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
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
		kept, err := KeepOutward(next.File, before)
		if err != nil {
			t.Fatal(err)
		}
		if c.want == "" || before.Last().Public().Opaque { // nothing needs to be kept, or can be
			if !bytes.Equal(kept, next.File) {
				t.Errorf("%+v: the file has become:\n%s", c, kept)
			}
		} else if j, err := job.LoadJob("j", kept); err != nil || Rekeyed(j.Emit.Sinks[0], j, before) != "" {
			t.Errorf("%+v: %v; this does not keep the sink:\n%s", c, err, kept)
		}
	}
}

func TestATopicThatKeepsItsFormKeepsItsKeysToo(t *testing.T) {
	const text = `{name: j, %s hide: [l], window: {tumbling: 1m}, emit: {sinks: [{kafka: {topic: a %s}}]},
		sources: [{topic: in, format: json, time: ts, key: [k, l], aggregates: {n: count()}}]}`
	running, err := job.LoadJob("j", fmt.Appendf(nil, text, "row_keys: plain,", ", form: rows"))
	if err != nil {
		t.Fatal(err)
	}
	if kept, err := KeepOutward(fmt.Appendf(nil, text, "", ""), running); err != nil || !bytes.Contains(kept, []byte("row_keys: plain")) {
		t.Errorf("%v; the file is:\n%s", err, kept)
	}
}

package emit

import (
	"bytes"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestTheNameOfAFlatRowTellsNoMoreThanItsColumns(t *testing.T) {
	for _, c := range []struct {
		option, column string
		tells          bool
	}{{"", "email", true}, {"", "n", false}, {"hide: [email]", "n", false}, {"row_keys: plain", "n", true}} {
		j, err := job.LoadJob("j.yaml", []byte(`{name: j, sources: [{topic: t, format: json, time: ts, key: [email], aggregates: {n: count()}}],
  window: {tumbling: 1m}, `+c.option+`}`))
		if err != nil {
			t.Fatal(err)
		}
		spec, email := Spec{Stage: j.Last().Public(), Secret: rowid.Secret{1}}, crdt.Text("ann@example.org")
		made := []rows.Row{{End: 1, Key: email.AppendKey(nil), KeyValues: []crdt.Value{email}}}
		spec.Mask().Apply(made)
		namer := spec.Namer([]sinks.FlatColumn{{From: c.column}})
		name := namer.Append(nil, &made[0])
		var read rows.Row
		if bytes.Contains(name, []byte("ann@")) != c.tells || !namer.Read(&read, name) || !bytes.Equal(read.Key, made[0].Key) {
			t.Errorf("%+v: the name %q gives the key %q", c, name, read.Key)
		}
	}
}

package changes

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// partition returns records that are written as VALUE or KEY=VALUE, with spaces between them.
func partition(text string) (records []stream.Record) {
	for i, word := range strings.Fields(text) {
		r := stream.Record{Region: "east", Offset: int64(i)}
		key, value, keyed := strings.Cut(word, "=")
		if !keyed {
			key, value = "", word
		}
		r.Key = []byte(key)
		if value != "" {
			r.Value = []byte(value)
		}
		records = append(records, r)
	}
	return records
}

// changedAt returns the model of a job whose second version has added f2 at an offset.
func changedAt(s shape, offset int64) model {
	v, at := version{2, keepState, []string{"f2", "f0"}}, cutover{{Region: "east"}: offset}
	if s == stateless {
		return model{shape: s, serving: v, successors: []successor{{v, at}}}
	}
	return model{shape: s, serving: v, additions: map[string]cutover{"f2": at}}
}

func TestACorruptedSinkIsFound(t *testing.T) {
	inputs := map[shape]string{
		totals:    `{"k":1,"f0":9,"f2":9} {"k":5,"f0":1,"f2":10} {"k":5,"f0":2,"f2":20}`,
		table:     `{"after":{"k":5,"f0":1,"f2":10}} {"after":{"k":6,"f0":2,"f2":20}} {"after":{"k":7,"f0":3,"f2":30}} {"before":{"k":6}}`,
		stateless: `{"id":1,"k":1} {"id":2,"k":2} {"id":3,"k":3} {"id":4,"k":2}`,
	}
	for name, c := range map[string]struct {
		shape           shape
		sink            string
		excluded, right bool
	}{
		"totals":                           {totals, `1={"k":1} 5={"k":5} 1= 5={"k":5,"n":2,"f0":3,"f2":20}`, false, true},
		"the history is lost":              {totals, `5={"k":5,"n":1,"f0":2,"f2":20}`, false, false},
		"a sum begins before its cutover":  {totals, `5={"k":5,"n":2,"f0":3,"f2":30}`, false, false},
		"a sum begins after its cutover":   {totals, `5={"k":5,"n":2,"f0":3,"f2":null}`, false, false},
		"a filtered key stays":             {totals, `1={"k":1,"n":1,"f0":9} 5={"k":5,"n":2,"f0":3,"f2":20}`, false, false},
		"a dropped column stays":           {totals, `5={"k":5,"n":2,"f0":3,"f1":4,"f2":20}`, false, false},
		"a table":                          {table, `5={"k":5,"f0":1,"f2":null} 7={"k":7,"f0":3,"f2":30}`, false, true},
		"an old row is lost":               {table, `7={"k":7,"f0":3,"f2":30}`, false, false},
		"a deleted row is back":            {table, `5={"k":5,"f0":1} 6={"k":6,"f0":2} 7={"k":7,"f0":3,"f2":30}`, false, false},
		"a filter":                         {stateless, `{"id":2,"n":1} {"id":3,"n":2}`, false, true},
		"the old version goes on":          {stateless, `{"id":2,"n":1} {"id":3,"n":1}`, false, false},
		"it does so in an excluded region": {stateless, `{"id":2,"n":1} {"id":3,"n":1} {"id":4,"n":1}`, true, true},
		"both versions send a record":      {stateless, `{"id":2,"n":1} {"id":3,"n":1} {"id":3,"n":2}`, true, false},
		"neither version sends a record":   {stateless, `{"id":2,"n":1}`, true, false},
	} {
		want, err := changedAt(c.shape, 2).rows(partition(inputs[c.shape]))
		if err != nil {
			t.Fatal(err)
		}
		got, err := c.shape.consume(partition(c.sink))
		if err != nil {
			t.Fatal(err)
		}
		if c.excluded {
			want = withAppended(want, got)
		}
		if err := compare(got, want); (err == nil) != c.right {
			t.Errorf("%s: %v against %v: %v", name, got, want, err)
		}
	}
}

func TestACutoverAfterTheLastRecordIsFound(t *testing.T) {
	last := stream.Record{Region: "east", Offset: 7}
	for _, s := range []shape{totals, table, stateless} {
		if at, after := changedAt(s, 7).checkCutovers(last), changedAt(s, 8).checkCutovers(last); at != nil || after == nil {
			t.Errorf("%s: at the record: %v; after it: %v", s, at, after)
		}
	}
}

package database

import (
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

func TestOnlyATopicThatEndsWithTheQuerysResultPasses(t *testing.T) {
	want := expected([]stream.Record{
		{Value: []byte(`{"shop":1,"customer":7,"amount":2,"sent":9}`)},
		{Value: []byte(`{"shop":1,"customer":7,"amount":3,"sent":8}`)},
	})
	old := stream.Record{Region: "a", Value: []byte(`{"shop":1,"customers":1,"amount":2,"latest":9}`)}
	final := stream.Record{Region: "a", Value: []byte(`{"shop":1,"customers":1,"amount":5,"latest":9}`)}
	for name, records := range map[string][]stream.Record{
		"right":          {old, final},
		"out of order":   {final, old},
		"deleted":        {final, {Region: "a"}},
		"only elsewhere": {old, {Region: "b", Value: final.Value}},
		"a second key":   {final, {Region: "a", Key: []byte("x"), Value: final.Value}},
		"garbage":        {{Region: "a", Value: []byte("x")}, final},
	} {
		got, err := compacted(records, "a")
		if err == nil {
			err = compare(got, want)
		}
		if (err == nil) != (name == "right") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

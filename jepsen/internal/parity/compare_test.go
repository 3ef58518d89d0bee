package parity

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/scenario"
)

func TestCompareNamesEachProblem(t *testing.T) {
	const (
		first          = `{"id":10001,"v":1}`
		firstAgain     = `{"id":10001,"v":2}`
		second         = `{"id":10002,"v":1}`
		otherPartition = `{"id":11003,"v":1}`
		last           = scenario.Batches
	)
	appends, ordered, upserts := scenario.Sink{}, scenario.Sink{Ordered: true}, scenario.Sink{Upsert: true}
	for _, test := range []struct {
		name      string
		sink      scenario.Sink
		want, got []Record
		problems  []Problem
	}{
		{"a record may come sooner", appends, []Record{{2, "", first}}, []Record{{1, "", first}}, nil},
		{"but not later", appends, []Record{{1, "", first}}, []Record{{2, "", first}}, []Problem{Delayed}},
		{"one of two equal records", appends, []Record{{1, "", first}, {1, "", first}}, []Record{{1, "", first}}, []Problem{Missing}},
		{"a record twice", appends, []Record{{1, "", first}}, []Record{{1, "", first}, {2, "", first}}, []Problem{Repeated}},
		{"a provisional record", appends, []Record{{2, "", first}}, []Record{{1, "", firstAgain}, {2, "", first}}, []Problem{Unexpected}},
		{"another key", appends, []Record{{1, "a", first}}, []Record{{1, "b", first}}, []Problem{Missing, Unexpected}},
		{"stateful rows have no order", appends, []Record{{1, "", first}, {1, "", second}}, []Record{{1, "", second}, {1, "", first}}, nil},
		{"stateless ones do", ordered, []Record{{1, "", first}, {1, "", second}}, []Record{{1, "", second}, {1, "", first}}, []Problem{Reordered}},
		{"also within a record", ordered, []Record{{1, "", first}, {1, "", firstAgain}}, []Record{{1, "", firstAgain}, {1, "", first}}, []Problem{ReorderedElements}},
		{"but not across keys", ordered, []Record{{1, "a", first}, {1, "b", second}}, []Record{{1, "b", second}, {1, "a", first}}, nil},
		{"or partitions", ordered, []Record{{1, "", first}, {1, "", otherPartition}}, []Record{{1, "", otherPartition}, {1, "", first}}, nil},
		{"upserts may skip versions", upserts, []Record{{1, "a", first}, {1, "a", second}, {1, "b", first}, {1, "b", ""}}, []Record{{1, "a", second}}, nil},
		{"but no pause", upserts, []Record{{1, "a", first}}, []Record{{2, "a", first}}, []Problem{WrongLastRecord}},
		{"and no delete", upserts, []Record{{1, "a", first}, {last, "a", ""}}, []Record{{1, "a", first}}, []Problem{WrongLastRecord}},
	} {
		t.Run(test.name, func(t *testing.T) {
			differences := Compare(test.sink, test.want, test.got)
			if problems := lists.Map(differences, func(d Difference) Problem { return d.Problem }); !slices.Equal(problems, test.problems) {
				t.Errorf("got %v, want %v", differences, test.problems)
			}
		})
	}
}

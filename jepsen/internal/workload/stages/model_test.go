package stages

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

func TestTheModelCountsAnOrderOnceAndFollowsTheTable(t *testing.T) {
	records := func(all ...any) []stream.Record {
		return lists.Map(all, func(r any) stream.Record { return stream.Record{Value: marshal(r)} })
	}
	m, err := newModel(
		records(order{1, 100, 7, 5, 0}, order{1, 100, 7, 5, 0}, order{2, 300, 7, 9, 0}, order{3, 600, 8, 14, 0}, order{TS: 9000, Account: -1}),
		records(change{TS: 50, After: &account{7, 1, 10}}, change{TS: 60, After: &account{8, 2, 3}}, change{TS: 300, After: &account{7, 2, 40}}, deletion(8, 55)))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range [][]string{{"2|1|40|"}, {"2000|1|8|14|", "2000|2|7|14|"}, {"2000|1|1|5|", "2000|2|1|9|", "2000|null|1|14|"}} {
		if got := jobs[i].answer(m).Rows; !slices.Equal(got, want) {
			t.Errorf("%s has the rows %q, want %q", jobs[i].name, got, want)
		}
	}
}

func TestAJobBehindASwitchedOneSumsEachWindowFromItsVersion(t *testing.T) {
	m := &model{orders: map[int]order{1: {1, 100, 0, 1, 0}, 2: {2, 100, 1, 2, 0}, 3: {3, 2100, 0, 4, 0}, 4: {4, 2100, 1, 8, 0}, 5: {5, 100, 9, 16, 0}},
		changes: []change{{After: &account{0, 3, 0}}, {After: &account{1, 3, 0}}}}
	first := timeline{{0, 0}, {2000, 1}}.of(spent)
	if got, want := first.answer(m).Rows, []string{"2000|1|3|2|", "4000|0|3|4|"}; !slices.Equal(got, want) {
		t.Errorf("the first job has %q, want %q", got, want)
	}
	if got, want := behind(first).answer(m).Rows, []string{"3|2|6|"}; !slices.Equal(got, want) {
		t.Errorf("the job behind it has %q, want %q", got, want)
	}
}

func TestTheModelOfTheStarFollowsAllThreeTables(t *testing.T) {
	first, second, unknown := order{1, 100, 7, 5, 0}, order{2, 2500, 7, 3, 0}, order{3, 200, 7, 9, 1}
	m := &model{orders: map[int]order{1: first, 2: second, 3: unknown}, copies: []order{first, first, second, unknown},
		changes: []change{{After: &account{7, 1, 10}}},
		cities:  dimension{{After: &labelled{1, 40}}, {TS: 3000, Before: &labelled{ID: 1}}},
		kinds:   dimension{{After: &labelled{0, 50}}, {TS: 2500, After: &labelled{0, 51}}}}
	for i, want := range [][]string{{"null|51|3|13|5|"}, {"2000|40|50|2|10|5|", "4000|40|51|1|3|3|"}, {"1|7|10|"},
		{"0|1|null|5|5|", "0|2|5|8|3|", "1|3|null|9|9|"}} {
		if got := starJobs[i].answer(m).Rows; !slices.Equal(got, want) {
			t.Errorf("%s has the rows %q, want %q", starJobs[i].name, got, want)
		}
	}
}

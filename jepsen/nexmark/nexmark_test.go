package nexmark

import (
	"encoding/json"
	"os/exec"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
)

const start = 1_767_225_600_000

func TestEventsHaveThePublishedProportionsAndHotKeys(t *testing.T) {
	g, count, bytes, hot := NewGenerator(1, start, 10_000), map[string]int{}, map[string]int{}, 0
	for i := range int64(50_000) {
		e := g.Next()
		var v struct {
			DateTime int64 `json:"date_time"`
			Extra    string
		}
		if err := json.Unmarshal(e.Value, &v); err != nil || v.DateTime != start+i/10 {
			t.Fatalf("event %d is %s: %v", i, e.Value, err)
		}
		count[e.Topic]++
		bytes[e.Topic] += len(v.Extra)
		if e.Topic == Bid && e.ID%hotEvery == 0 {
			hot++
		}
	}
	if count[Person] != 1000 || count[Auction] != 3000 || count[Bid] != 46_000 {
		t.Errorf("events by topic: %v", count)
	}
	if extra := bytes[Bid] / count[Bid]; hot < 22_500 || hot > 24_000 || extra < 66 || extra > 69 {
		t.Errorf("%d bids are for hot auctions, and a bid has %d extra bytes", hot, extra)
	}
}

func TestRowsOfAllSystemsPrintAlike(t *testing.T) {
	a := Answer{Columns: []string{"id", "price", "at", "name"}}
	got, err := a.Print([]string{
		`{"window_end":null,"key":{"id":7,"row":"x"},"price":90.800,"at":"2026-01-01T00:00:00.120Z","name":null,"revision":1}`,
		`{"id":7,"price":9.08E1,"at":"2026-01-01T00:00:00.12","name":null}`,
		`{"name":null,"id":7.0,"price":90.799999999999997157,"at":1767225600120}`,
		`{"name":"a marker","id":-1,"price":1,"at":1}`,
	})
	if want := slices.Repeat([]string{"7|90.8|1767225600120|null|"}, 3); err != nil || !slices.Equal(got, want) {
		t.Errorf("the rows are %q: %v", got, err)
	}
	if got, err := a.Print([]string{`{"id":7}`}); err == nil {
		t.Errorf("a row without a price is %q", got)
	}
}

func TestSQLiteGivesRowsForEveryQuery(t *testing.T) {
	if _, err := exec.LookPath(SQLite); err != nil {
		leftout.Skip(t, "NEXMark", err)
	}
	g := NewGenerator(1, start, 200)
	events := []Event{g.Relabel(firstID)}
	for range 5000 {
		events = append(events, g.Next())
	}
	answers, err := Expect(t.Context(), events, Queries())
	if err != nil || len(answers) != 23 {
		t.Fatalf("%d answers: %v", len(answers), err)
	}
	for i, a := range answers {
		if len(a.Rows) == 0 {
			t.Errorf("q%d has no rows", i)
		}
	}
}

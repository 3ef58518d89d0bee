package query

import (
	"context"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

func TestMinAndMaxOfAWindowReadOnlyTheEdges(t *testing.T) {
	var rows [][]crdt.Value
	for n := range int64(100) {
		rows = append(rows, []crdt.Value{crdt.Int(n), crdt.Int(n * 7 % 100)})
	}
	read := 0
	columns := []Column{{"w", intType}, {"v", intType}}
	source := relations{{Name: "j", Columns: columns, Edges: 1, Scan: func(ctx context.Context, s Scan) error {
		some := lists.Filter(rows, func(row []crdt.Value) bool { return within(row, s.Bounds) })
		if s.EdgesOnly && len(some) > 2 {
			some = [][]crdt.Value{some[0], some[len(some)-1]}
		}
		return holding("j", columns, some, &read).Scan(ctx, s)
	}}}
	for _, c := range []struct {
		query, want string
		read        int
	}{
		{"SELECT min(w), max(j.w) + 1 FROM j", "0,100", 2},
		{"SELECT max(w) FROM j WHERE w <= 50", "50", 2},
		{"SELECT max(w) FROM j WHERE w > 200", "null", 0},
		{"SELECT v FROM j WHERE w = (SELECT max(w) FROM j)", "93", 5},
		{"SELECT max(w) FROM j WHERE v % 2 = 0", "98", 102},
		{"SELECT max(w), count(*) FROM j", "99,100", 100},
		{"SELECT max(w) FROM j HAVING count(*) = 100", "99", 100},
		{"SELECT max(v) FROM j", "99", 100},
		{"SELECT max(w % 50) FROM j", "49", 100},
		{"SELECT max(w) FILTER (WHERE v = 7) FROM j", "1", 100},
		{"SELECT max(w) FROM j GROUP BY v % 2 ORDER BY 1", "98; 99", 100},
		{"SELECT max(w) FROM (SELECT w FROM j LIMIT 5) AS s", "4", 5},
	} {
		read = 0
		if got := answer(source, c.query); got != c.want || read > c.read {
			t.Errorf("%s: %s from %d rows, want %s from at most %d", c.query, got, read, c.want, c.read)
		}
	}
}

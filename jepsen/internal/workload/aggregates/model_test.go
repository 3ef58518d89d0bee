package aggregates

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

func TestEachWrongValueAndRowIsFound(t *testing.T) {
	record := func(region, value string) stream.Record {
		return stream.Record{Region: region, Value: []byte(value), Time: time.UnixMilli(0)}
	}
	truth := group([]stream.Record{
		record("west", `{"id":"w","ts":10500,"k":"a","u":"ann","v":7,"f":0.105}`),
		record("east", `{"id":"e","ts":10500,"k":"a","u":"bob","v":7,"f":200.2}`),
		record("north", `{"id":"n","ts":11000,"k":"a","u":"bob","v":-1,"f":-1e-3}`),
		record("south", `{"id":"s","ts":11000,"k":"skip"}`),
	}, 1000)
	right := row{"200.31", "66.77000000", "2", "2", "200.5", `[["bob",2],["ann",1]]`, "e", `["e","w","n"]`, `[["e",7],["w",7],["n",-1]]`}
	rows := map[string]row{nameOf("a", 12000): right, nameOf("a", 14000): right, nameOf("a", 16000): right}
	if wrong := judge(rows, truth); len(wrong) > 0 {
		t.Fatalf("right rows: %q", wrong)
	}
	expect := func(name string, r row, want string) {
		t.Helper()
		changed := maps.Clone(rows)
		changed[name] = r
		if wrong := judge(changed, truth); len(wrong) != 1 || !strings.HasPrefix(wrong[0], want) {
			t.Errorf("%v: found %q, want %s", r, wrong, want)
		}
	}
	for i, value := range []string{"200.30", "66.77", "3", "5", "201.5", `[["ann",1],["bob",2]]`, "w", `["w","e","n"]`, `[["w",7],["e",7],["n",-1]]`} {
		expect(nameOf("a", 14000), slices.Replace(slices.Clone(right), i, i+1, value), columns[i].name)
	}
	expect(nameOf("a", 14000), nil, "a until 14000 has 3 events")
	expect(nameOf("a", 18000), right, "a until 18000 has no events")
}

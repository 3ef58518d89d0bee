package outlet

import (
	"testing"

	"github.com/watershed-db/watershed/jepsen/nexmark"
)

func TestRowsThatAreWrongMissingOrRepeatedAreFound(t *testing.T) {
	want := nexmark.Answer{Columns: []string{"auction", "price"}, Rows: []string{"1|5|", "2|7|"}}
	one, two := `{"key":{"auction":1},"price":5}`, `{"key":{"auction":2},"price":7}`
	if err := Compare([]string{two, one}, want); err != nil {
		t.Fatalf("the right rows: %v", err)
	}
	for name, rows := range map[string][]string{
		"missing":  {one},
		"repeated": {one, two, two},
		"wrong":    {one, `{"key":{"auction":2},"price":8}`},
		"short":    {one, `{"key":{"auction":2}}`},
	} {
		if Compare(rows, want) == nil {
			t.Errorf("a %s row passes", name)
		}
	}
}

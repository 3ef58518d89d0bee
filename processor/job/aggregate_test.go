package job

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
)

func jobOfAggregate(t *testing.T, aggregate string) *plan.Plan {
	t.Helper()
	j, err := LoadJob("job.yaml", fmt.Appendf(nil, `{name: a, window: {global: true}, sources: [{topic: t, format: json, time: at, aggregates: {a: %s}}]}`, aggregate))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestAnAggregatesColumnHasTheTypeOfItsResult(t *testing.T) {
	for aggregate, want := range map[string]string{
		`approx_distinct(x)`: "int 0", `'quantile(decimal(x, 2), 0.5)'`: "float 0", `'topk(x, 1)'`: "list 0", `'collect(decimal(x, 2), 1)'`: "list 0",
		`'topn(x, y, 1)'`: "list 0", `'argmax(v, x)'`: "any 0", `'argmax(v, x, y)'`: "list 0", `'argmin(int(v), lower(x))'`: "text 0",
		`'argmax(v, decimal(x, 2))'`: "decimal 2", `'argmax(v, timestamp(x))'`: "time 0", `last(row(x))`: "list 0", `'last(row(x)[0])'`: "any 0",
		`{of: count(), where: x}`: "int 0", `{of: 'sum(decimal(x, 3))', where: x}`: "decimal 3",
	} {
		if c := jobOfAggregate(t, aggregate).Last().ValueColumns()[0]; fmt.Sprint(c.Type, " ", c.Scale) != want {
			t.Errorf("%s has the column %+v, want %s", aggregate, c, want)
		}
	}
}

func TestEveryPartOfAnAggregateIsInTheMeaning(t *testing.T) {
	seen := map[[32]byte]string{}
	for _, aggregate := range []string{
		`'topn(x, y, 1)'`, `'topn(x, y, 2)'`, `'topn(x, y, 2, "ties")'`, `'topn(x, z, 2)'`, `'topn(y, x, 2)'`, `'bottomn(x, y, 2)'`,
		`'quantile(x, 0)'`, `'quantile(x, 0.999)'`, `count()`, `{of: count(), where: x}`, `{of: count(), where: y}`,
		`'last(row(x, y)[0])'`, `'last(row(x, y)[1])'`, `'last(row(x, y))'`,
	} {
		meaning := jobOfAggregate(t, aggregate).Meaning()
		if other, ok := seen[meaning]; ok {
			t.Errorf("%s means what %s does", aggregate, other)
		}
		seen[meaning] = aggregate
	}
}

package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
)

const (
	ordersSource = "topic: orders, format: json, time: {field: ts, unit: ms}"
	ordersJob    = "name: sales\nwindow: {tumbling: 1m}\nsources: [{" + ordersSource +
		", where: 'age > 17', key: [country], aggregates: {revenue: sum(price), buyers: distinct(customer)}}]\n"
	ordersFold = "name: f\nfold: {call: p.f, version: 1, gives: {n: int}}\nsources: [{" + ordersSource + ", key: [card], takes: {price: int}}]\n"
	ordersPipe = "name: p\nfrom: {topic: orders, format: json}\nselect: {n: price}\nto: {topic: prices}\n"
)

func scopedPlan(t *testing.T, file string) *plan.Plan {
	t.Helper()
	p, err := LoadEither("job.yaml", []byte(file))
	if err == nil { // as shards read it
		p, err = Load("job.yaml", []byte(file), PinsOf(p))
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestTheScopeIsMeaningAndTheRegionsAreNot(t *testing.T) {
	plain, global := scopedPlan(t, ordersJob), scopedPlan(t, ordersJob+"scope: global")
	all, one := scopedPlan(t, ordersJob+"scope: region"), scopedPlan(t, ordersJob+"scope: region\nregions: [eu]")
	if plain.Meaning() != global.Meaning() || plain.Meaning() == all.Meaning() || all.Meaning() != one.Meaning() {
		t.Error("the meanings are not those of the scopes")
	}
	if PinsAScope(PinsOf(global)) || !PinsAScope(PinsOf(all)) {
		t.Error("the catalog would not know the scope")
	}
}

func TestWrongScopesAreRefused(t *testing.T) {
	for file, want := range map[string]string{
		ordersJob + "scope: local":                       `"local"`,
		ordersJob + "regions: [eu]":                      "scope: region beside it",
		ordersJob + "scope: region\nregions: []":         "has 0 names",
		ordersJob + "scope: region\nregions: eu":         "a list such as",
		ordersJob + "scope: region\nregions: [EU]":       `regions has "EU"`,
		ordersJob + "scope: region\nregions: [eu, eu]":   "lists eu twice",
		ordersJob + "scope: region\nemit: {from: owner}": "each region emits its own rows",
		ordersFold + "scope: region":                     "a fold can't have scope: region",
	} {
		if _, err := LoadJob("job.yaml", []byte(file)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s\ngot %v, want %q", file, err, want)
		}
	}
}

func TestATopicThatMustStayIsReadOnlyByRegionalJobs(t *testing.T) {
	const table = "name: t\nselect: {n: price}\nsources: [{topic: orders, copy: copied, format: json, table: true, envelope: upsert, key: [id]}]\n"
	for file, want := range map[string]string{
		ordersJob:                   "give the job scope: region",
		ordersPipe:                  "give the job scope: region",
		table:                       "give the job scope: region",
		ordersJob + "scope: region": "<nil>",
		ordersJob + "scope: region\nside_outputs: {late: {topic: orders-late}}": "<nil>",
		ordersJob + "scope: region\nside_outputs: {late: {topic: late}}":        "add late to residency.topics",
		ordersPipe + "scope: region":                                            "add prices to residency.topics",
		ordersPipe + "scope: region\nregions: [us]":                             "<nil>",
	} {
		err := scopedPlan(t, file).CheckResidency("eu", func(topic string) bool { return strings.HasPrefix(topic, "orders") })
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s\ngot %v, want %q", file, err, want)
		}
	}
}

func TestAJobSaysWhichFieldsCross(t *testing.T) {
	const join = "name: j\nwindow: {tumbling: 1m}\njoin: {type: inner}\nselect: {who: o.customer, paid: p.amount}\nsources:\n" +
		"- {" + ordersSource + ", as: o, key: [id]}\n- {topic: payments, format: json, time: {field: ts, unit: ms}, as: p, key: {id: order}}\n"
	for file, want := range map[string]string{
		ordersJob: "replicated to other regions from topic orders: country in keys; customer as single values; price in totals; counts",
		strings.Replace(ordersJob, "key:", "unique: id, key:", 1):                                                                         "country in keys; customer, id, price as single values; counts",
		strings.Replace(ordersJob, "key: [country]", "columns: {tags: {array: text}}, explode: {of: tags}, key: {tag: string($item)}", 1): "tags in keys",
		ordersFold:                  "card in keys; price as single values",
		join:                        "replicated to other regions from topic payments: order in keys; amount as single values",
		ordersJob + "scope: region": "no field crosses regions",
	} {
		if got := scopedPlan(t, file).Crossing(); !slices.ContainsFunc(got, func(line string) bool { return strings.Contains(line, want) }) {
			t.Errorf("%s\ngot %q, want %q", file, got, want)
		}
	}
}

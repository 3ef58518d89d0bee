package residency

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
)

func rulesIn(region string, topics ...string) Rules {
	return OfConfig(&config.Config{Region: region, Residency: config.Residency{Topics: topics}, Targets: config.Targets{
		"files":   {{Name: "own", Settings: map[string]string{"region": region}}, {Name: "lake", Settings: map[string]string{"region": "us"}}},
		"webhook": {{Name: "lake"}},
		"postgres": {
			{Name: "there", Settings: map[string]string{"dsn": "file:/run/db", "region": "us"}},
			{Name: "here", Settings: map[string]string{"dsn": "file:/run/db", "region": region}},
		},
	}})
}

func planOf(t *testing.T, scope, sink string) *plan.Plan {
	p, err := job.LoadJob("buyers.yaml", fmt.Appendf(nil, `name: buyers
sources: [{topic: orders, format: json, time: ts, key: [customer], aggregates: {n: count()}}]
window: {tumbling: 1s}
emit: {sinks: [{%s}]}
%s`, sink, scope))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const regional = "scope: region"

func TestRowsOfATopicThatMustStayGoToNoTargetElsewhere(t *testing.T) {
	for _, c := range []struct{ scope, sink, stays, want string }{
		{regional, "files: {target: lake}", "orders", "the target files:lake is in us"},
		{regional, "postgres: {target: there, table: t}", "ord*", "the target postgres:there is in us"},
		{regional, "postgres: {dsn: 'file:/run/db', table: t}", "orders", "the target postgres:file:/run/db is in us"},
		{regional, "files: {target: own}", "orders", "<nil>"},
		{regional, "webhook: {target: lake}", "orders", "<nil>"},
		{regional, "kafka: {topic: lake}", "orders", "<nil>"},
		{regional, "files: {target: lake}", "customers", "<nil>"},
		{regional + "\nregions: [us]", "files: {target: lake}", "orders", "<nil>"},
		{"", "files: {target: own}", "orders", "give the job scope: region"},
	} {
		if got := fmt.Sprint(rulesIn("eu", c.stays).Check(planOf(t, c.scope, c.sink))); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestRowsOfATopicThatMustStayBeginToGoOnlyToALocatedTarget(t *testing.T) {
	unlocated, local := planOf(t, regional, "webhook: {target: lake}"), planOf(t, regional, "files: {target: own}")
	for name, c := range map[string]struct {
		job, running *plan.Plan
		stays        string
		refused      bool
	}{
		"a new job":              {unlocated, nil, "orders", true},
		"a new sink":             {unlocated, local, "orders", true},
		"a sink that runs":       {unlocated, unlocated, "orders", false},
		"a target in the region": {local, nil, "orders", false},
		"a topic that may leave": {unlocated, nil, "customers", false},
	} {
		if err := rulesIn("eu", c.stays).CheckLocated(c.job, c.running); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTargetsThatMayBeElsewhereAreDoubted(t *testing.T) {
	var regions []Rules
	for _, name := range []string{"eu", "us"} {
		reported := &watershedv1.Region{Name: name}
		rulesIn(name).Report(reported)
		if strings.Contains(reported.String(), "/run") {
			t.Errorf("the report names a secret: %v", reported)
		}
		regions = append(regions, OfRegion(reported))
	}
	for _, c := range []struct{ scope, sink, want string }{
		{regional, "files: {target: own}", "[] []"},
		{regional, "files: {target: lake}", "[files:lake] [its rows leave eu for the target files:lake, which is in us; if regions share"},
		{regional + "\nregions: [us]", "files: {target: lake}", "[] []"},
		{regional, "webhook: {target: lake}", "[webhook:lake] [its rows may leave eu, us, since it is not known where"},
	} {
		if got := fmt.Sprint(Doubts(planOf(t, c.scope, c.sink), regions)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestNoRegionCapturesWhatMustStayOrMayHaveTo(t *testing.T) {
	for _, c := range []struct {
		own          Rules
		others       []Rules
		target, want string
	}{
		{rulesIn("eu", "watershed-capture.*"), nil, "postgres:here", "must stay in eu"},
		{rulesIn("eu"), []Rules{rulesIn("us", "*")}, "postgres:anywhere", "must stay in us"},
		{rulesIn("eu"), nil, "postgres:there", "is in us, which has not said"},
		{rulesIn("eu"), []Rules{rulesIn("us", "orders")}, "postgres:there", "<nil>"},
		{rulesIn("eu"), nil, "postgres:here", "<nil>"},
	} {
		err := c.own.CheckCapture(c.target, []string{"watershed-capture.shop.orders"}, c.others, []string{"eu", "us"})
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %s", c.target, err, c.want)
		}
	}
}

package job

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestNullFailsInADecision(t *testing.T) {
	for _, c := range []struct{ where, want string }{
		{"fare > 0", "> of null"}, {"fare + 1 == 2", "+ of null"}, {"-fare < 0", "- of null"},
		{`city contains "x"`, "contains of null"}, {"lower(city) == \"x\"", "lower of null"},
		{"fare == nil", "true"}, {"(fare ?? 1) > 0", "true"}, {"flag", "null"}, {"fare != nil && fare > 0", "false"},
	} {
		j, err := LoadJob("job.yaml", []byte("name: a\nsources:\n  - topic: t\n    format: json\n"+
			"    time: {field: ts, unit: ms}\n    key: [k]\n    where: '"+c.where+"'\n"+
			"    aggregates: {n: count()}\nwindow: {tumbling: 1s}\n"))
		if err != nil {
			t.Fatalf("%s: %v", c.where, err)
		}
		v, err := j.Last().Inputs[0].Where.Eval(make([]crdt.Value, len(j.Last().Inputs[0].Fields)))
		got := string(v.AppendJSON(nil))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s over nulls is %s, want %s", c.where, got, c.want)
		}
	}
}

func TestAMistakeInAnExpressionHasItsPlaceInTheFile(t *testing.T) {
	const head = "name: a\nwindow: {tumbling: 1m}\nsources:\n- topic: t\n  format: json\n  time: at\n  key: [k]\n  aggregates: {n: count()}\n  where: "
	for where, want := range map[string]string{
		"i +":            "9:12: sources[0].where: unexpected token EOF",
		`'"é" + foo()'`:  "9:17: unknown function",
		"i +\n    foo()": "10:5: unknown function",
		`$["a.b"]`:       "a dot in it",
		`""`:             `9:10: sources[0].where is the text ""`,
	} {
		if _, err := LoadJob("job.yaml", []byte(head+where)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", where, err, want)
		}
	}
}

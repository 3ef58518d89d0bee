package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// payment is a record of the tests of this file. Its time is a number of seconds after a moment of yesterday.
type payment struct{ n, card, amount, second int }

// alertRules is a changingScript over payments. Its topic results has a row for each alert, with the payment's number n.
type alertRules struct {
	*changingScript
	began time.Time
	topic string
}

func paymentsSource(topic string) string {
	return fmt.Sprintf("CREATE SOURCE payments (n INT, card INT, amount INT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '5' SECOND) "+
		"WITH (format = 'json', topic = '%s');\n", topic)
}

func alertRule(options, query string) string {
	return fmt.Sprintf("CREATE MATERIALIZED VIEW results WITH (%s) AS %s;\n", options, query) +
		"CREATE SINK FROM results WITH (kafka.topic = 'results', kafka.form = 'append');\n"
}

func startAlertRules(t *testing.T, script string) *alertRules {
	return &alertRules{startChangingScript(t, paymentsSource("a")+script), time.Now().UTC().Add(-24 * time.Hour).Truncate(time.Hour), "a"}
}

func (a *alertRules) pay(region string, list ...payment) {
	a.t.Helper()
	for _, p := range list {
		ts := a.began.Add(time.Duration(p.second) * time.Second).Format(time.DateTime)
		r := &kgo.Record{Topic: a.topic, Value: fmt.Appendf(nil, `{"n":%d,"card":%d,"amount":%d,"ts":%q}`, p.n, p.card, p.amount, ts)}
		if err := a.clients[region].ProduceSync(a.t.Context(), r).FirstErr(); err != nil {
			a.t.Fatal(err)
		}
	}
}

// pass moves the watermark of both regions beyond a second, with payments that no rule reports.
func (a *alertRules) pass(second int) {
	a.t.Helper()
	for _, region := range []string{east, west} {
		a.pay(region, payment{n: -second, card: -second, second: second + 6})
	}
}

func (a *alertRules) replace(script string, flags ...string) {
	a.t.Helper()
	a.until(east, append([]string{"job", "apply", a.file(a.t, paymentsSource(a.topic)+script), "--replace"}, flags...)...)
}

// settles checks all records of both topics, also after a repair has compared those with the job.
func (a *alertRules) settles(want string) {
	a.t.Helper()
	a.has(want, east, west)
	for _, region := range []string{east, west} {
		a.until(region, "job", "repair", "results")
	}
	a.has(want, east, west)
}

func TestAPaymentThatArrivesAfterItsRetryIsAlertedOnce(t *testing.T) {
	t.Parallel()
	const query = `WITH firsts AS (SELECT * FROM payments QUALIFY ROW_NUMBER() OVER (PARTITION BY n ORDER BY ts) = 1)
		SELECT n, card AS v FROM (SELECT *, sum(amount) OVER (PARTITION BY card ORDER BY ts RANGE INTERVAL '10' MINUTE PRECEDING) AS spent FROM firsts)
		WHERE spent > 900`
	for name, x := range map[string]struct{ options, last string }{
		"for ever":   {"allowed_lateness = '1h'", "[[1 1] [2 2] [3 3] [4 4] [5 5]]"},
		"with a ttl": {"deduplication.ttl = '1h', retention = '1d'", "[[1 1] [1 1] [2 2] [3 3] [4 4] [5 5]]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startAlertRules(t, alertRule(x.options, query))
			a.pay(east, payment{1, 1, 1000, 600}, payment{2, 2, 1000, 600}, payment{3, 3, 1000, 600})
			a.pass(700)
			a.has("[[1 1] [2 2] [3 3]]", east, west)

			// One original is in the slice of its retry, and one in another. Payment 4 is late, and has no retry.
			a.pay(west, payment{1, 1, 1000, 599}, payment{2, 2, 1000, 300}, payment{4, 4, 1000, 300})
			a.settles("[[1 1] [2 2] [3 3] [4 4]]")

			a.killAll(east)
			a.pay(east, payment{3, 3, 1000, 200}, payment{2, 2, 1000, 100})
			a.restartAll(east)
			a.pay(east, payment{1, 1, 1000, 4300}, payment{5, 5, 1000, 4300})
			a.pass(4400)
			a.settles(x.last)
		})
	}
}

func TestARetryIsAlertedOnceWhateverFollowsItsDeduplication(t *testing.T) {
	t.Parallel()
	const firsts = "WITH firsts AS (SELECT * FROM payments QUALIFY ROW_NUMBER() OVER (PARTITION BY n ORDER BY ts) = 1) "
	const ttl, forever = "parallelism = 4, deduplication.ttl = '1h', retention = '1d'", "parallelism = 4, allowed_lateness = '1h'"
	const union = "SELECT amount AS n, 0 AS v FROM (SELECT *, count(*) OVER (PARTITION BY card ORDER BY ts RANGE INTERVAL '1' MINUTE PRECEDING) AS recent " +
		"FROM (SELECT * FROM firsts WHERE amount > 0 UNION ALL SELECT * FROM payments WHERE amount < 0)) WHERE recent > 0"
	const join = "SELECT f.amount AS n, l.amount AS v FROM firsts f JOIN payments l ON f.card = l.card AND f.amount > 0 AND l.amount < 0 " +
		"AND l.ts BETWEEN f.ts - INTERVAL '20' MINUTE AND f.ts"
	const lag = "SELECT amount AS n, usual AS v FROM (SELECT *, LAG(amount) OVER (PARTITION BY card ORDER BY ts) AS usual FROM firsts) WHERE amount > 0"
	const alone, pairs = "[[1 0] [2 0] [2 0] [4 0]]", "[[1 -1] [2 -1] [2 -1] [4 -1]]"
	const united = "[[-1 0] [-1 0] [-1 0] [-1 0] [1 0] [2 0] [2 0] [4 0]]"
	for name, x := range map[string]struct{ options, query, want string }{
		"its key is not selected": {ttl, "SELECT amount AS n, 0 AS v FROM firsts WHERE amount > 0", alone},
		"a union":                 {forever, union, united},
		"a union of itself": {ttl, "SELECT amount AS n, 0 AS v FROM firsts WHERE amount = 2 UNION ALL SELECT amount, 0 FROM firsts WHERE amount > 0",
			"[[1 0] [2 0] [2 0] [2 0] [2 0] [4 0]]"},
		"an interval join":        {forever, join, pairs},
		"a join after a ttl":      {ttl, join, pairs},
		"a frame without a bound": {forever, lag, pairs},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startAlertRules(t, alertRule(x.options, firsts+x.query))
			for card := 1; card <= 4; card++ {
				a.pay(east, payment{100 + card, card, -1, 10})
			}
			a.pay(east, payment{1, 1, 1, 600}, payment{2, 2, 2, 600}, payment{3, 3, 2, 600})
			a.pass(700)
			a.has(strings.NewReplacer(" [4 0]", "", " [4 -1]", "").Replace(x.want), east, west)

			a.pay(west, payment{1, 1, 1, 599}, payment{2, 2, 2, 300}, payment{3, 3, 2, 100}, payment{4, 4, 4, 300})
			a.settles(x.want)
		})
	}
}

func TestARetryIsAlertedOnceAcrossASwitch(t *testing.T) {
	t.Parallel()
	for name, frame := range map[string]string{"in slices": "RANGE INTERVAL '10' MINUTE PRECEDING", "global": "ROWS 5 PRECEDING"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rule := func(least int) string {
				return alertRule("allowed_lateness = '2h'", fmt.Sprintf("SELECT n, %d AS v FROM (SELECT *, sum(amount) OVER (PARTITION BY card ORDER BY ts %s) AS spent "+
					"FROM (SELECT * FROM payments QUALIFY ROW_NUMBER() OVER (PARTITION BY n ORDER BY ts) = 1)) WHERE spent > %[1]d", least, frame))
			}
			a := startAlertRules(t, rule(10))
			a.pay(east, payment{1, 1, 200, 10})
			a.pass(100)
			a.has("[[1 10]]", east, west)
			a.replace(rule(100))
			a.pay(east, payment{2, 2, 200, 3000}, payment{3, 3, 50, 3000})
			a.pass(3100)
			a.has("[[1 10] [2 100]]", east, west)

			a.pay(west, payment{2, 2, 200, 50}, payment{3, 3, 50, 50})
			a.settles("[[1 10] [2 100] [3 10]]")
		})
	}
}

// jumps reports the payments that are some times as large as the one before. Their rows have a global window.
func jumps(factor int) string {
	return alertRule("allowed_lateness = '1h'", fmt.Sprintf(
		"SELECT n, %d AS v FROM (SELECT *, LAG(amount) OVER (PARTITION BY card ORDER BY ts) AS usual FROM payments) WHERE amount > %[1]d * usual", factor))
}

func TestAChangedRuleKeepsItsStateAndAppendsNothingForThePast(t *testing.T) {
	t.Parallel()
	a := startAlertRules(t, jumps(10))
	for card := range 8 {
		a.pay(east, payment{card: card, amount: 10})
	}
	a.pay(west, payment{1, 1, 200, 10}, payment{2, 2, 70, 10})
	a.pass(100)
	a.has("[[1 10]]", east, west)

	a.replace(jumps(5))
	a.pay(west, payment{3, 3, 70, 200}, payment{4, 4, 200, 50}) // the rule of its time judges the late one
	a.pass(300)
	a.settles("[[1 10] [3 5] [4 10]]")

	a.until(east, "job", "switch", "results", "--undo", "--keep", "0s")
	a.pay(east, payment{5, 5, 70, 400}, payment{6, 6, 200, 400})
	a.pass(500)
	a.settles("[[1 10] [3 5] [4 10] [6 10]]")

	await(t, settleWithin, "the replaced version to be deleted", func() (bool, string) {
		r := watershed(t, nil, append([]string{"job", "show", "results-v2"}, a.endpoint(west)...)...)
		return r.status != 0, string(r.stdout)
	})
	a.pay(east, payment{7, 7, 200, 250})
	a.settles("[[1 10] [3 5] [4 10] [6 10] [7 10]]")

	a.replace(jumps(6))
	a.settles("[[1 10] [3 5] [4 10] [6 10] [7 10]]")
	a.until(east, "job", "switch", "results", "--to", "results-v2", "--at", "earliest")
	a.settles("[[1 10] [2 6] [3 5] [4 10] [5 6] [6 10] [7 10]]")
}

func TestALateRecordIsAlertedWhileTheReplacedRuleLagsAndRetires(t *testing.T) {
	t.Parallel()
	a := startAlertRules(t, jumps(10))
	const cards = 20
	for card := 1; card <= cards; card++ {
		a.pay(east, payment{card: card, amount: 10})
	}
	a.pass(100)
	a.until(east, "job", "resume", "results", "--rate", "1")
	a.replace(strings.Replace(jumps(5), "5 AS v", "10 AS v", 1), "--keep", "8s") // either rule may append a row
	var want [][2]int
	for card := 1; card <= cards; card++ {
		a.pay(east, payment{card, card, 200, 50})
		want = append(want, [2]int{card, 10})
	}
	await(t, settleWithin, "the replaced version to be deleted", func() (bool, string) {
		r := watershed(t, nil, append([]string{"job", "show", "results-v1"}, a.endpoint(west)...)...)
		return r.status != 0, string(r.stdout)
	})
	a.settles(fmt.Sprint(want))
}

func TestUpsertsBesideAppendsAreCorrectedForThePast(t *testing.T) {
	t.Parallel()
	script := func(least int) string {
		return alertRule("allowed_lateness = '1h'", fmt.Sprintf("SELECT n, amount AS v FROM (SELECT * FROM payments "+
			"QUALIFY ROW_NUMBER() OVER (PARTITION BY n ORDER BY ts) = 1) WHERE amount > %d", least)) +
			"CREATE SINK FROM results WITH (kafka.topic = 'current', kafka.form = 'upsert', kafka.key = 'n');"
	}
	a := startAlertRules(t, script(100))
	a.pay(east, payment{1, 1, 200, 10}, payment{2, 2, 70, 10})
	a.pass(100)
	a.has("[[1 200]]", east, west)
	a.replace(script(50))
	a.pay(east, payment{3, 3, 70, 200}, payment{4, 4, 200, 50})
	a.pass(300)
	a.settles("[[1 200] [3 70] [4 200]]")
	got := a.numbered(west, "current")
	slices.SortFunc(got, func(a, b [2]int) int { return a[0] - b[0] })
	if fmt.Sprint(got) != "[[1 200] [2 70] [3 70] [4 200]]" {
		t.Errorf("the upserts are %v", got)
	}
}

func TestRowsThatWaitForNoWatermarkAreDividedOrTheSwitchIsRejected(t *testing.T) {
	t.Parallel()
	const source = "CREATE SOURCE a (n INT, amount INT) WITH (format = 'json');"
	distinct := func(least int) string {
		return source + alertRule("parallelism = 2", fmt.Sprintf("SELECT DISTINCT n, amount AS v FROM a WHERE amount > %d", least))
	}
	a := &alertRules{changingScript: startChangingScript(t, distinct(100)), topic: "a"}
	a.pay(east, payment{n: 2, amount: 70}, payment{n: 1, amount: 200})
	a.has("[[1 200]]", east, west)
	a.until(east, "job", "apply", a.file(t, distinct(50)), "--replace")
	a.pay(west, payment{n: 1, amount: 200}, payment{n: 3, amount: 70})
	a.settles("[[1 200] [3 70]]")

	pairs := func(condition string) string {
		return a.file(t, source+"CREATE MATERIALIZED VIEW pairs AS SELECT x.n, y.amount FROM a x JOIN a y ON x.n = y.n AND "+condition+
			"; CREATE SINK FROM pairs WITH (kafka.topic = 'pairs', kafka.form = 'append');")
	}
	a.until(east, "job", "apply", pairs("y.amount > 100"))
	r := watershed(t, nil, append([]string{"job", "apply", pairs("y.amount > 50"), "--replace"}, a.endpoint(east)...)...)
	if r.status == 0 || !strings.Contains(string(r.stderr), "rows for the past") {
		t.Errorf("a switch to rows without a time exits with %d: %s", r.status, r.stderr)
	}
}

func TestAJobThatReadsACopyOfItsTopicRepeatsNoAlert(t *testing.T) {
	t.Parallel()
	for name, frame := range map[string]string{"in slices": "RANGE INTERVAL '10' MINUTE PRECEDING", "global": "ROWS 5 PRECEDING"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rule := alertRule("allowed_lateness = '1h'",
				"SELECT n, card AS v FROM (SELECT *, count(*) OVER (PARTITION BY card ORDER BY ts "+frame+") AS recent FROM payments) WHERE recent > 1 AND n > 0")
			a := startAlertRules(t, rule)
			kept := []payment{{0, 2, 1, 10}, {2, 2, 1, 11}, {0, 3, 1, 90}, {3, 3, 1, 91}}
			a.pay(east, slices.Concat([]payment{{0, 1, 1, 0}, {1, 1, 1, 1}}, kept)...)
			a.pass(100)
			a.has("[[1 1] [2 2] [3 3]]", east, west)

			for _, client := range a.clients {
				if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "b"); err != nil {
					t.Fatal(err)
				}
			}
			a.topic = "b"
			a.pay(east, append(kept, payment{3, 3, 1, 91})...) // the old job has never seen the second one
			a.pass(100)
			a.replace(rule, "--at", "earliest")
			a.pay(west, payment{4, 2, 1, 200})
			a.pass(300)
			a.settles("[[1 1] [2 2] [3 3] [3 3] [4 2]]")
		})
	}
}

func TestPartialAppendsEachRowOnceAndGoesOnWithoutARegion(t *testing.T) {
	t.Parallel()
	a := startAlertRules(t, alertRule("emit.unreachable.partial = '2s'",
		"SELECT n, before AS v FROM (SELECT *, LAG(n) OVER (PARTITION BY card ORDER BY ts) AS before FROM payments) WHERE before > 0"))
	a.pay(east, payment{1, 1, 0, 10}, payment{3, 1, 0, 12})
	await(t, settleWithin, "the view to have a row that is not final", func() (bool, string) {
		r := watershed(t, nil, append([]string{"sql", "SELECT n, v FROM results", "--output", "csv"}, a.endpoint(east)...)...)
		return strings.Contains(string(r.stdout), "3,1"), string(r.stdout) + string(r.stderr)
	})
	a.pay(east, payment{2, 1, 0, 11})
	a.pass(100)
	a.has("[[2 1] [3 2]]", east, west)

	a.killAll(west)
	a.pay(east, payment{4, 1, 0, 200}, payment{0, 2, 0, 300})
	a.has("[[2 1] [3 2] [4 3]]", east)
	a.restartAll(west)
	a.pass(400)
	a.settles("[[2 1] [3 2] [4 3]]")
}

func TestARegionOnOldDisksAppendsNothingByAReplacedRule(t *testing.T) {
	t.Parallel()
	large := func(least int) string {
		return alertRule("parallelism = 2", fmt.Sprintf("SELECT n, %d AS v FROM payments WHERE amount >= %[1]d", least))
	}
	a := startAlertRules(t, large(10))
	a.pay(west, payment{n: 1, amount: 20})
	a.has("[[1 10]]", east, west)
	disks, image := filepath.Join(a.dir, west, nodeName(west, 0), "data"), filepath.Join(t.TempDir(), "image")
	a.killAll(west)
	if err := os.CopyFS(image, os.DirFS(disks)); err != nil {
		t.Fatal(err)
	}
	a.restartAll(west)
	a.replace(large(100))
	a.pay(west, payment{n: 2, amount: 20}, payment{n: 3, amount: 200})
	a.has("[[1 10] [3 100]]", east, west)

	a.order("cut", east, west)
	a.killAll(west)
	a.restartAll(west)
	a.pay(west, payment{n: 4, amount: 200})
	a.has("[[1 10] [3 100] [4 100]]", west) // on its own disks, it needs no other region

	a.killAll(west)
	if err := errors.Join(os.RemoveAll(disks), os.Rename(image, disks)); err != nil {
		t.Fatal(err)
	}
	a.restartAll(west)
	a.pay(west, payment{n: 5, amount: 20}, payment{n: 6, amount: 200})
	await(t, settleWithin, "the region to say why it waits", func() (bool, string) {
		r := watershed(t, nil, append([]string{"job", "show", "results", "--output", "json"}, a.endpoint(west)...)...)
		return strings.Contains(string(r.stdout), "writes no rows until it has that change"), string(r.stdout) + string(r.stderr)
	})
	a.order("heal", east, west)
	a.settles("[[1 10] [3 100] [4 100] [6 100]]")
}

package lifecycle

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// salesWith plans a SQL job with further options of its view and its sink, each after a comma.
func salesWith(view, sink string) (*plan.Plan, error) {
	f, err := sqljob.Open("sales.sql", fmt.Appendf(nil, `
CREATE SOURCE orders (at TIMESTAMP, WATERMARK FOR at AS at) WITH (format = 'json');
CREATE MATERIALIZED VIEW sales WITH (retention = '1d' %s) AS
SELECT window_start, count(*) AS n FROM TUMBLE(orders, at, INTERVAL '1' MINUTE) GROUP BY window_start;
CREATE SINK FROM sales WITH (kafka.topic = 'out' %s);`, view, sink), nil)
	if err != nil {
		return nil, err
	}
	return f.Plan()
}

func mustPlanSales(t *testing.T, view, sink string) *plan.Plan {
	t.Helper()
	j, err := salesWith(view, sink)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// advisedOptions returns the n options of SQL that a message has.
func advisedOptions(t *testing.T, message string, n int) []string {
	t.Helper()
	options := regexp.MustCompile(`[a-z_.]+ = '[^']*'`).FindAllString(message, -1)
	if len(options) != n || strings.Contains(message, "{") {
		t.Fatalf("want %d options and no YAML in: %s", n, message)
	}
	return options
}

func TestASQLJobCanFollowTheAdviceOnOutages(t *testing.T) {
	for _, sink := range []string{"", ", kafka.form = 'append'"} {
		messages := []string{outageAdvice(mustPlanSales(t, "", sink))}
		for _, mistake := range []string{", emit.unreachable = 'sometimes'", ", emit.unreachable = 5", ", emit.unreachable.max_lag = '5s'"} {
			_, err := salesWith(mistake, sink)
			messages = append(messages, fmt.Sprint(err))
		}
		for _, message := range messages {
			for _, option := range advisedOptions(t, message, 2) {
				if j := mustPlanSales(t, ", "+option, sink); !j.SaysUnreachable() || j.Emit.Partial != strings.Contains(option, "partial") {
					t.Errorf("%s gives %+v", option, j.Emit)
				}
			}
		}
	}
}

func TestASQLJobCanFollowTheAdviceOnTimeOrder(t *testing.T) {
	warning := func(sink string) string { return orderWarning("out", []*plan.Plan{mustPlanSales(t, "", sink)}) }
	option := advisedOptions(t, warning(""), 1)[0]
	if again := warning(", " + option); again != "" {
		t.Errorf("with %s: %s", option, again)
	}
}

func TestASQLJobCanFollowTheAdviceOnANestedOption(t *testing.T) {
	_, err := salesWith(", side_outputs.late = 'late'", "")
	_, option, found := strings.Cut(fmt.Sprint(err), "expected one of its fields: ")
	if !found {
		t.Fatalf("no option is advised: %v", err)
	}
	if j := mustPlanSales(t, ", "+option+" = 'late'", ""); j.SideOutputs.Late != "late" {
		t.Errorf("%s gives %+v", option, j.SideOutputs)
	}
}

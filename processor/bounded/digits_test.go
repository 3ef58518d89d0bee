package bounded

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
)

// appliedAt returns the job that replicas run for a file which was applied at a format.
func appliedAt(t *testing.T, inForce uint32, file []byte) *plan.Plan {
	t.Helper()
	j, err := job.Load("j", file, migratetest.PinsAt(inForce))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestAJobKeepsTheDigitsOfSumsAndQuotients(t *testing.T) {
	const file = `{name: j, window: {global: true}, derive: {x: "%s"}, show: [x], sources: [{topic: e, format: json, time: {field: ts, unit: s},
		aggregates: {s: sum(n), rate: "max(decimal(k, 4))"}}]}`
	records := strings.Repeat(record(25400, "", 1<<62, 1), 3)
	for _, c := range []struct{ x, want string }{
		{"s + 1", "13835058055282163713"},
		{"s - 9223372036854775807", "4611686018427387905"},
		{"1000000 * (1 / rate)", "39.370079"},
		{"1000000 * -(rate > 0 ? 1 / rate : 0)", "-39.370079"},
		{"decimal(1 / rate, 12)", "0.000039370079"},
		{"1 / (rate * rate) > 0", "true"},
		{"1 / rate", "0.000039"},
	} {
		if got := valuesOf(t, configOver(t, appliedAt(t, format.Newest, fmt.Appendf(nil, file, c.x)), "e", records)); got != "[]["+c.want+"]" {
			t.Errorf("%s is %s, want %s", c.x, got, c.want)
		}
	}
}

func TestALongRankingOfRowsHasRoomForAllItsPlaces(t *testing.T) {
	j := inSQL(t, "", "SELECT count(v) AS c FROM (SELECT v, ROW_NUMBER() OVER (ORDER BY n) AS r FROM e ) WHERE r <= 100")
	records := strings.Repeat(record(1, strings.Repeat("x", 16<<10), 1, 1), 110)
	if got := valuesOf(t, configOver(t, appliedAt(t, format.Newest, j.File), "e", records)); got != "[][100]" {
		t.Errorf("it counts %s places", got)
	}
	if n, err := countRows(t, configOver(t, appliedAt(t, 12, j.File), "e", records)); n != 0 || !errors.Is(err, ErrWithheld) {
		t.Errorf("without the room it gives %d rows and the error %v", n, err)
	}
}

package sqljob

import (
	"fmt"
	"strings"
	"testing"
)

func TestAJobFileStaysValidWithItsLogicalPlan(t *testing.T) {
	f, want := mustParse(t, "x.sql", fileOf("SELECT k, count(*) AS n FROM a WHERE t <> 'one\nname: two\u2028three' GROUP BY k"))
	explained := strings.Join(f.LogicalPlan(), "\n")
	for _, part := range []string{"# Aggregate ", "| updating; key (k#", "Scan a"} {
		if !strings.Contains(explained, part) {
			t.Errorf("the plan lacks %q:\n%s", part, explained)
		}
	}
	if _, got := mustParse(t, "x.yaml", string(f.Translation())+explained); got.Meaning() != want.Meaning() {
		t.Errorf("the file means something else with\n%s", explained)
	}
}

func TestSessionsThatNeverCloseAreReportedAndReachNoSinkOfFinalRows(t *testing.T) {
	text := fileOf(`SELECT k, count(*) AS n FROM SESSION((SELECT k, ts FROM a UNION ALL SELECT k, ts FROM b), ts, INTERVAL '1' HOUR)
		GROUP BY k, window_start, window_end`)
	if f, _ := mustParse(t, "x.sql", text); !strings.Contains(fmt.Sprint(f.Warnings), "these sessions by window functions") {
		t.Errorf("the warnings are %q", f.Warnings)
	}
	for _, rest := range []string{
		"; CREATE SINK FROM v WITH (kafka.topic = 'out', kafka.form = 'append', kafka.corrections = 'auto')",
		"; CREATE SINK FROM v WITH (kafka.topic = 'out', kafka.form = 'append', kafka.corrections = 'reject')",
		" EMIT ON WINDOW CLOSE; CREATE SINK FROM v WITH (kafka.topic = 'out', kafka.form = 'append')",
	} {
		if _, _, err := parse("x.sql", text+rest); err == nil || !strings.Contains(err.Error(), "change") {
			t.Errorf("%s gives %v", rest, err)
		}
	}
}

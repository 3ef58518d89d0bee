package inspectcmd

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var (
	auditAway    = &watershedv1.AuditGap{Generation: "surge", Against: "b", Reason: "the region can't be reached"}
	auditDiffers = &watershedv1.AuditDifference{Generation: "surge", Shard: 3, Origin: "a", WindowStartMs: new(int64(0)), WindowEndMs: new(int64(60_000)),
		Key: `{"k":"x"}`, Values: []*watershedv1.AuditValue{{Holder: "a/a-1", Value: "n=2"}, {Holder: "log"}}}
)

func TestAnAuditFailsIfCopiesDifferOrNothingWasCompared(t *testing.T) {
	equal, none := &watershedv1.AuditReport{Cells: 5}, &watershedv1.AuditReport{Gaps: []*watershedv1.AuditGap{auditAway}}
	differs := &watershedv1.AuditReport{Cells: 5, Differences: []*watershedv1.AuditDifference{auditDiffers}}
	for i, x := range []struct {
		regions, recount *watershedv1.AuditReport
		want             string
	}{
		{equal, nil, ""}, {none, equal, ""},
		{differs, nil, "differ"}, {differs, equal, "differ"}, {equal, differs, "differ"},
		{none, nil, "nothing was compared: the region can't be reached"}, {equal, none, "nothing was compared"},
		{&watershedv1.AuditReport{}, nil, "has no state"},
	} {
		a := &auditJSON{Job: "surge", Regions: newAuditResult(x.regions)}
		if x.recount != nil {
			a.Recount = newAuditResult(x.recount)
		}
		if err := a.verdict(); (err == nil) != (x.want == "") || err != nil && !strings.Contains(err.Error(), x.want) {
			t.Errorf("case %d: %v, want %q", i, err, x.want)
		}
	}
}

func TestAnAuditPrintsBothValuesAndWhatItLeftOut(t *testing.T) {
	a := &auditJSON{Job: "surge", Regions: newAuditResult(&watershedv1.AuditReport{Gaps: []*watershedv1.AuditGap{auditAway}}),
		Recount: newAuditResult(&watershedv1.AuditReport{Cells: 1, Sources: 2, Differences: []*watershedv1.AuditDifference{auditDiffers}})}
	for f, want := range map[output.Format]string{
		output.Table: `between regions: 0 equal aggregates, 0 differences
  not compared: surge, with b: the region can't be reached
against the log: 1 equal aggregate, 1 difference; compared the chains and counts of 2 sources
  differs: surge, shard 3, origin a, window 1970-01-01T00:00:00Z to 1970-01-01T00:01:00Z, key {"k":"x"}
    a/a-1: n=2
    log: nothing
`,
		output.Lines: `"key":{"k":"x"},"values":[{"holder":"a/a-1","value":"n=2"},{"holder":"log","value":null}]`,
	} {
		var got strings.Builder
		if err := a.print(&got, f); err != nil || !strings.Contains(got.String(), want) {
			t.Errorf("%v\n%s\nlacks\n%s", err, &got, want)
		}
	}
}

package service

import (
	"slices"
	"testing"
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

func TestAJobShowsTheLatestRecordOfEachOutcomeAndWarnsOfRecentOnes(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	left := func(outcome, source string, ago time.Duration) *watershedv1.LeftOut {
		return &watershedv1.LeftOut{Outcome: outcome, Source: source, Offset: 7, Reason: "why", ReadMs: now.Add(-ago).UnixMilli()}
	}
	reported := [][]*watershedv1.LeftOut{
		{left("late", "a/t/0", 2*time.Hour), left("invalid", "a/t/0", time.Minute)},
		{left("invalid", "a/t/1", time.Second)},
		{left("invalid", "a/t/2", 2*time.Second)},
	}
	j := &watershedv1.Job{}
	for p := range reported {
		j.Sources = append(j.Sources, &watershedv1.JobSource{Point: &watershedv1.SourcePoint{Partition: int32(p)}})
	}
	addLeftOut(j, func(p *watershedv1.SourcePoint) coordinator.SourceStatus {
		return coordinator.SourceStatus{LeftOut: reported[p.GetPartition()]}
	}, now)
	if !slices.Equal(j.GetLeftOut(), []*watershedv1.LeftOut{reported[1][0], reported[0][0]}) {
		t.Errorf("left out: %v", j.GetLeftOut())
	}
	if want := "records are left out as invalid; the latest is a/t/1 offset 7: why"; !slices.Equal(j.GetWarnings(), []string{want}) {
		t.Errorf("warnings: %q", j.GetWarnings())
	}
}

func TestADoubtIsAWarningAndNotLeftOut(t *testing.T) {
	j, now := &watershedv1.Job{Sources: []*watershedv1.JobSource{{}}}, time.Unix(1_000_000, 0)
	addLeftOut(j, func(*watershedv1.SourcePoint) coordinator.SourceStatus {
		return coordinator.SourceStatus{LeftOut: []*watershedv1.LeftOut{{Outcome: "counted", Source: "a/t/0", Offset: 7, Reason: "why", ReadMs: now.UnixMilli()}}}
	}, now)
	if want := "records may not count as the job means them to; the latest is a/t/0 offset 7: why"; j.GetLeftOut() != nil || !slices.Equal(j.GetWarnings(), []string{want}) {
		t.Errorf("got %v", j)
	}
}

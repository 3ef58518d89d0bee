package sinks

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// logOf returns a region's log of one user's events, each a time and a value.
func logOf(region string, events ...[2]int) oracle.Partition {
	log := oracle.Partition{Region: region, Topic: "events"}
	for i, e := range events {
		log.Records = append(log.Records, oracle.Record{Offset: int64(i), Value: fmt.Appendf(nil, `{"ts":%d,"k":"k","u":"u","v":%d}`, e[0], e[1])})
	}
	return log
}

// The window from 0 to 2 s closes with the values 1, 2 and 4. The 8 corrects it.
var windowLogs = []oracle.Partition{logOf("east", [2]int{100, 1}, [2]int{200, 2}, [2]int{2500, 16}, [2]int{300, 8}), logOf("west", [2]int{100, 4})}

// The last event bridges two sessions.
var sessionLogs = []oracle.Partition{logOf("east", [2]int{100, 1}, [2]int{400, 2}, [2]int{400, 4}, [2]int{5000, 16}, [2]int{250, 8})}

func modelOf(t *testing.T, j job, logs []oracle.Partition) *model {
	t.Helper()
	m, err := newModel(&j, &stream.Stream{Topic: &stream.Topic{Name: "events"}, Unit: time.Second}, logs, nil)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// sent returns a complete row of the window from 0 to 2 s in east's topic, as changes make it.
func sent(n, sum int, changes ...func(*outlet.Version)) outlet.Version {
	v := outlet.Version{Region: "east", Ordered: true, Version: versions.Version{ID: versions.ID{Generation: "g", Key: keyOf("u"), End: 2000},
		Rank: versions.Rank{Epoch: 1, Revision: uint64(n), Complete: true}, Text: fmt.Sprintf(`{"n":%d,"s":%d}`, n, sum)}}
	for _, change := range changes {
		change(&v)
	}
	return v
}

func incomplete(v *outlet.Version) { v.Rank.Complete = false }
func retracted(v *outlet.Version)  { v.Retracted, v.Rank.Complete = true, false }
func nextEpoch(v *outlet.Version)  { v.Rank.Epoch++ }
func unordered(v *outlet.Version)  { v.Ordered = false }
func inWest(v *outlet.Version)     { v.Region = "west" }

func bounds(start, end int64) func(*outlet.Version) {
	return func(v *outlet.Version) { v.ID.Start, v.ID.End = start, end }
}

func repaired(v *outlet.Version) { v.Rank.Revision += versions.CorrectionStep }

// repairs are the costs of a takeover under a format with repairs.
var repairs = outlet.Costs{Takeover: true, Repairs: true, AlwaysRepairs: true}

type history = []outlet.Version

func TestEachWrongVersionBreaksItsRuleUnlessTheManualAllowsIt(t *testing.T) {
	partial, hiding, everywhere := job{partial: true}, job{having: true}, job{everyRegion: true}
	for name, c := range map[string]struct {
		job   job
		sink  outlet.Outlet
		costs outlet.Costs
		got   history
		want  []breach
	}{
		"partial, complete, corrected":      {job: partial, got: history{sent(2, 5, incomplete), sent(3, 7, incomplete), sent(3, 7), sent(4, 15)}},
		"retracted, and shown again":        {job: hiding, got: history{sent(2, 0, retracted), sent(3, 7)}},
		"twice":                             {got: history{sent(3, 7), sent(3, 7)}, want: []breach{twice}},
		"twice after a takeover":            {costs: outlet.Costs{Takeover: true}, got: history{sent(3, 7), sent(3, 7, inWest)}, want: []breach{twice}},
		"retracted twice":                   {job: hiding, got: history{sent(4, 0, retracted), sent(4, 0, retracted)}, want: []breach{twice}},
		"twice from old disks":              {costs: outlet.Costs{OldDisks: true}, got: history{sent(3, 7), sent(3, 7)}, want: []breach{twice}},
		"twice from old disks, alone":       {costs: outlet.Costs{OldDisks: true, Forced: true}, got: history{sent(3, 7), sent(3, 7)}},
		"twice after a copy":                {costs: outlet.Costs{Copied: []string{"east"}}, got: history{sent(3, 7), sent(3, 7)}},
		"twice after another region's copy": {costs: outlet.Costs{Copied: []string{"west"}}, got: history{sent(3, 7), sent(3, 7)}, want: []breach{twice}},
		"twice at a webhook":                {sink: outlet.Outlet{AtLeastOnce: true}, got: history{sent(3, 7), sent(3, 7)}},
		"twice after a restore":             {costs: outlet.Costs{Restored: true}, got: history{sent(3, 7), sent(3, 7)}, want: []breach{twice}},
		"every region, after a restore":     {job: everywhere, costs: outlet.Costs{Restored: true}, got: history{sent(3, 7), sent(4, 15), sent(3, 7)}},
		"again after a flip":                {got: history{sent(3, 7), sent(3, 7, nextEpoch, inWest)}, want: []breach{sentAgain}},
		"again after a takeover":            {costs: outlet.Costs{Takeover: true}, got: history{sent(4, 15), sent(3, 7, nextEpoch), sent(4, 15, nextEpoch)}},
		"back":                              {got: history{sent(4, 15), sent(3, 7)}, want: []breach{goesBack}},
		"back after a copy":                 {costs: outlet.Costs{Copied: []string{"east"}}, got: history{sent(4, 15), sent(3, 7)}, want: []breach{goesBack}},
		"back in a sink without order":      {got: history{sent(4, 15, unordered), sent(3, 7, unordered)}},
		"a record counted twice":            {got: history{sent(5, 16)}, want: []breach{impossible}},
		"a record skipped":                  {job: partial, got: history{sent(2, 9, incomplete)}, want: []breach{impossible}},
		"a revision that is not the size":   {got: history{sent(3, 7, func(v *outlet.Version) { v.Rank.Revision-- })}, want: []breach{impossible}},
		"complete without a region":         {got: history{sent(3, 11)}, want: []breach{lacking}},
		"partial though the job waits":      {got: history{sent(2, 3, incomplete)}, want: []breach{early}},
		"again by a repair for no reason":   {got: history{sent(3, 7), sent(3, 7, repaired)}, want: []breach{sentAgain}},
		"again in a shared table":           {sink: outlet.Outlet{Fenced: true}, costs: repairs, got: history{sent(3, 7), sent(3, 7, nextEpoch)}, want: []breach{needless}},
		"a difference in a shared table":    {sink: outlet.Outlet{Fenced: true}, costs: repairs, got: history{sent(3, 7), sent(4, 15, nextEpoch, repaired)}},
		"a hidden row":                      {job: hiding, got: history{sent(4, 15)}, want: []breach{hidden}},
		"a shown row retracted":             {job: hiding, got: history{sent(3, 0, retracted)}, want: []breach{unfounded}},
	} {
		found := judge{modelOf(t, c.job, windowLogs), c.sink, c.costs}.breaches(c.got)
		if got := slices.Collect(maps.Keys(found)); !slices.Equal(got, c.want) {
			t.Errorf("%s: found %v, want %v", name, found, c.want)
		}
	}
}

func TestASinkMustEndWithTheOraclesRows(t *testing.T) {
	next, sessions := sent(1, 16, bounds(2000, 4000)), job{window: session}
	part, bridged, alone := sent(1, 1, bounds(100, 300)), sent(4, 15, bounds(100, 600)), sent(1, 16, bounds(5000, 5200))
	hides := []oracle.Partition{logOf("east", [2]int{100, 1}, [2]int{200, 2})}
	shows := []oracle.Partition{logOf("east", [2]int{100, 1}, [2]int{200, 2}, [2]int{300, 4})}
	total := sent(1, 1, bounds(0, 0), incomplete)
	for name, c := range map[string]struct {
		job   job
		logs  []oracle.Partition
		costs outlet.Costs
		got   history
		right bool
	}{
		"all rows":                        {logs: windowLogs, got: history{sent(3, 7), next, sent(4, 15)}, right: true},
		"a row is missing":                {logs: windowLogs, got: history{sent(4, 15)}},
		"a correction is missing":         {logs: windowLogs, got: history{sent(3, 7), next}},
		"a row stays partial":             {logs: windowLogs, got: history{sent(4, 15, incomplete), next}},
		"a stale row ranks higher":        {logs: windowLogs, got: history{sent(3, 7, nextEpoch), sent(4, 15), next}},
		"a hidden row is retracted":       {job: job{having: true}, logs: hides, got: history{sent(1, 1), sent(2, 0, retracted)}, right: true},
		"a hidden row stays":              {job: job{having: true}, logs: hides, costs: outlet.Costs{Takeover: true}, got: history{sent(1, 1)}},
		"it stays after old disks":        {job: job{having: true}, logs: hides, costs: outlet.Costs{OldDisks: true}, got: history{sent(1, 1)}, right: true},
		"a stale row after old disks":     {job: job{having: true}, logs: shows, costs: outlet.Costs{OldDisks: true}, got: history{sent(1, 1)}},
		"a hidden total stays":            {job: job{window: global, having: true}, logs: hides, got: history{total}},
		"it stays after a takeover":       {job: job{window: global, having: true}, logs: hides, costs: outlet.Costs{Takeover: true}, got: history{total}, right: true},
		"a bridged session is retracted":  {job: sessions, logs: sessionLogs, got: history{part, sent(4, 0, bounds(100, 300), retracted), bridged, alone}, right: true},
		"a total stays despite repairs":   {job: job{window: global, having: true}, logs: hides, costs: repairs, got: history{total}},
		"a session stays despite repairs": {job: sessions, logs: sessionLogs, costs: repairs, got: history{part, bridged, alone}},
		"a bridged session stays":         {job: sessions, logs: sessionLogs, got: history{part, bridged, alone}},
		"it is replaced after a takeover": {job: sessions, logs: sessionLogs, costs: outlet.Costs{Takeover: true}, got: history{part, bridged, alone}, right: true},
	} {
		if err := (judge{model: modelOf(t, c.job, c.logs), costs: c.costs}).ending(c.got); (err == nil) != c.right {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestEachRegionOfAJobWithEveryRegionIsReadAlone(t *testing.T) {
	views := (&job{everyRegion: true}).views(history{sent(3, 7), sent(3, 7, inWest)}, []string{"east", "west", "south"})
	if len(views) != 3 || len(views[0]) != 1 || len(views[1]) != 1 || len(views[2]) != 0 {
		t.Errorf("got %v, want one version in east, one in west, and none in south", views)
	}
}

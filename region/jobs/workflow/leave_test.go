package workflow

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Another one is removed without a word only where each shard was found to hold all of it just now.
func TestARegionIsSafeToRemoveOnlyIfEveryShardHoldsAllOfIt(t *testing.T) {
	lag := func(records int64, tables uint64, level int64) []*watershedv1.PeerLag {
		return []*watershedv1.PeerLag{{Region: "c"}, {Region: "b", RecordsBehind: records, TablesBehind: tables, LevelMs: level}}
	}
	for name, x := range map[string]struct {
		lag  []*watershedv1.PeerLag
		want string
	}{
		"nothing":             {lag(0, 0, 10), ""},
		"nothing, no jobs":    {lag(-1, 0, 10), ""},
		"records":             {lag(3, 0, 10), "a lacks 3 records and 0 writes to tables, on shards 1"},
		"writes":              {lag(0, 2, 10), "a lacks 0 records and 2 writes to tables, on shards 1"},
		"found long ago":      {lag(0, 0, 1001), "a was not found to hold all of shards 1 just now"},
		"never found":         {lag(0, 0, -1), "a was not found to hold all of shards 1 just now"},
		"a follower answered": {nil, "a was not found to hold all of shards 1 just now"},
	} {
		a := &watershedv1.Region{Name: "a", Shards: []*watershedv1.Shard{{Lag: lag(0, 0, 0)}, {Shard: 1, Lag: x.lag}}}
		if got := strings.Join(describeMissing(a, "b", time.Second), "; "); got != x.want {
			t.Errorf("%s: %q, want %q", name, got, x.want)
		}
	}
	if got := describeMissing(&watershedv1.Region{Name: "a", Note: "cannot be reached"}, "b", time.Second); len(got) != 1 {
		t.Errorf("a region that is away: %q", got)
	}
}

// Of a region that can't be asked, all may be lost that it took since another one held all of a shard.
func TestASilentRegionMayLoseAllItTookSinceAPeerLastCaughtUp(t *testing.T) {
	region := func(name string, levels ...int64) *watershedv1.Region {
		r := &watershedv1.Region{Name: name}
		for i, ms := range levels {
			r.Shards = append(r.Shards, &watershedv1.Shard{Shard: uint32(i), Lag: []*watershedv1.PeerLag{{Region: "c", LevelMs: ms}, {Region: "x"}}})
		}
		return r
	}
	const took = "records, and writes to counters, registers and sets, that it took "
	for _, x := range []struct {
		regions []*watershedv1.Region
		want    string
	}{
		{[]*watershedv1.Region{region("a", 3500, 90000), region("b", 70000, 14100), {Name: "c"}}, "in the last 15s, since the others were last found to hold all"},
		{[]*watershedv1.Region{region("a", 3500, -1), region("b", 70000, -1)}, "while nobody else did"},
		{[]*watershedv1.Region{{Name: "a"}}, "while nobody else did"},
	} {
		if got := describeUnreported(x.regions, "c"); got != took+x.want {
			t.Errorf("%q", got)
		}
	}
}

// A log that nobody reads may hold anything.
func TestUnreadRecordsAndLogsAreNamedAsPossibleLosses(t *testing.T) {
	at := func(region string, offset int64) *watershedv1.SourcePoint {
		return &watershedv1.SourcePoint{Region: region, Offset: offset}
	}
	for name, x := range map[string]struct {
		source *watershedv1.JobSource
		leaves bool
		want   string
	}{
		"read to its end":      {&watershedv1.JobSource{Point: at("b", 5), LogEnd: 5}, false, ""},
		"records":              {&watershedv1.JobSource{Point: at("b", 5), LogEnd: 7}, false, "up to 2 records in its logs that job j has not read"},
		"another region's":     {&watershedv1.JobSource{Point: at("a", 5), LogEnd: 7}, false, ""},
		"a marker behind it":   {&watershedv1.JobSource{Point: at("b", 5), Read: 6, LogEnd: 6}, false, ""},
		"idle behind a marker": {&watershedv1.JobSource{Point: at("b", 5), LogEnd: 6, Idle: true}, false, ""},
		"read by nobody":       {&watershedv1.JobSource{Point: at("b", 5), LogEnd: -1}, false, "records, perhaps, in 1 of its logs that job j does not read at present"},
		"it leaves":            {&watershedv1.JobSource{Point: at("b", 5), LogEnd: -1}, true, ""},
		"it leaves, and producers go on": {&watershedv1.JobSource{Point: at("b", 5), Read: 6, LogEnd: 9, Idle: true}, true, "up to 3 records " +
			"came to its logs for job j that nobody reads any more: their producers still write there"},
		"sealed": {&watershedv1.JobSource{Point: at("b", 5), LogEnd: -1, Sealed: true}, false, ""},
	} {
		jobs := []*watershedv1.Job{{Name: "j", Sources: []*watershedv1.JobSource{x.source}}}
		if got := strings.Join(unreadOf(jobs, "b", x.leaves, func(string) bool { return false }), "; "); got != x.want {
			t.Errorf("%s: %q, want %q", name, got, x.want)
		}
	}
}

func TestATopicThatALeavingRegionWritesItselfDoesNotKeepIt(t *testing.T) {
	unread := func(topic string) *watershedv1.JobSource {
		return &watershedv1.JobSource{Point: &watershedv1.SourcePoint{Region: "b", Topic: topic, Offset: 5}, LogEnd: 9}
	}
	jobs := []*watershedv1.Job{{Name: "first", Sources: []*watershedv1.JobSource{unread("orders")}}, {Name: "second", Sources: []*watershedv1.JobSource{unread("totals")}}}
	got := unreadOf(jobs, "b", true, func(topic string) bool { return topic == "totals" })
	if len(got) != 1 || !strings.Contains(got[0], "job first") {
		t.Errorf("%q, want only the records of job first", got)
	}
}

// One that fails half way says what it has given up, as the next one finds those logs sealed.
func TestARemovalThatFailsHalfwaySaysWhatItGaveUp(t *testing.T) {
	why := status.Error(codes.Unavailable, "nobody owns the registry")
	for _, x := range []struct {
		ended []string
		want  string
	}{
		{nil, "region b is leaving, and not removed yet: nobody owns the registry"},
		{[]string{"b/x/0: 3 records", "b/x/1: 4 records"}, "region b is leaving, and not removed yet: nobody owns the registry; " +
			"given up already: b/x/0: 3 records; b/x/1: 4 records"},
	} {
		if got := status.Convert(staysLeaving(config.Region{Name: "b"}, x.ended, why)); got.Code() != codes.Unavailable || got.Message() != x.want {
			t.Errorf("%v", got)
		}
	}
}

// A region is to be removed, and takes nothing new. Where the others don't come to hold all that it has, or where it doesn't answer that
// it takes nothing new, it is taken back, and nothing is lost.
func TestARegionThatCanNotLeaveIsTakenBack(t *testing.T) {
	for name, x := range map[string]struct {
		lag     int64 // records that a lacks, once b leaves
		silent  bool  // is b, once it leaves
		refused string
	}{
		"all is held":       {},
		"records are left":  {lag: 3, refused: "region b has data that would be lost: a lacks 3 records and 0 writes to tables, on shards 0. The region was not removed: try again when the other regions have that data, or use --force to give it up"},
		"it doesn't answer": {silent: true, refused: "region b has not confirmed that it has stopped accepting records and writes, so the region was not removed. Try again when it responds. If it is lost for good, --force removes it, and gives up the data that only it has"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "b")
				var stages []catalog.Stage // that b was in when it was asked
				stage := func() catalog.Stage { at, _ := w.catalog().Region("b"); return at }
				w.play = func(region string, in proto.Message) (proto.Message, error) {
					if at := stage(); len(stages) == 0 || stages[len(stages)-1] != at {
						stages = append(stages, at)
					}
					if x.silent && stage() == catalog.Leaving {
						return nil, errSilent
					}
					return nil, nil
				}
				w.look = func() []*watershedv1.Region {
					lag := &watershedv1.PeerLag{Region: "b"}
					if stage() == catalog.Leaving {
						lag.RecordsBehind = x.lag
					}
					return []*watershedv1.Region{{Name: "a", Shards: []*watershedv1.Shard{{Owner: "a", Lag: []*watershedv1.PeerLag{lag}}}}, {Name: "b"}}
				}
				log := &ownedLog{}
				w.owner = log
				_, err := w.RemoveRegion(t.Context(), &watershedv1.RemoveRegionRequest{Region: "b"})
				if x.refused == "" {
					if err != nil || stage() != catalog.Removed || log.left != w.Shards {
						t.Errorf("b is %v, left out of %d shards: %v", stage(), log.left, err)
					}
					return
				}
				if err == nil || status.Convert(err).Message() != x.refused || stage() != catalog.Member || log.left > 0 {
					t.Errorf("b is %v, left out of %d shards: %v", stage(), log.left, err)
				}
				if !slices.Contains(stages, catalog.Leaving) {
					t.Errorf("b was asked when it was %v", stages)
				}
			})
		})
	}
}

package coordinator

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

func TestASourceIsDueIfItsLogMayHaveMoreThanTheShard(t *testing.T) {
	reading := func(w SourceStatus) SourceStatus {
		w.Worker, w.Reads = "w", true
		return w
	}
	const unknown = -1
	for _, c := range []struct {
		name string
		work SourceStatus
		end  int64
		want string
	}{
		{"it is read to its end", reading(SourceStatus{Offset: 5, Read: 5}), 5, ""},
		{"it has no worker and no more records", SourceStatus{}, 5, ""},
		{"only markers follow", reading(SourceStatus{Offset: 5, Read: 7}), 7, ""},
		{"it has no worker", SourceStatus{}, 9, "5, fails: no worker reads it"},
		{"its worker hangs and still calls it idle", reading(SourceStatus{Offset: 5, LogEnd: 5, Idle: true}), 9, "5: worker w gives no reason"},
		{"its function hangs", reading(SourceStatus{Offset: 5, Waits: "no answer"}), 9, "5: worker w says: no answer"},
		{"its worker reads, and flushes nothing", reading(SourceStatus{Offset: 9, Read: 9}), 9,
			"5: worker w has read to offset 9, but that has not reached shard 0"},
		{"its broker hangs", reading(SourceStatus{Offset: 5, LogEnd: 5, Waits: "no end"}), unknown, "5: worker w says: no end"},
		{"its log is opened in turn", SourceStatus{Worker: "w", Offset: 5, Waits: "not yet"}, 9, "5: worker w says: not yet"},
		{"its log can't be opened", SourceStatus{Worker: "w", Offset: 5, Waits: "denied", Fails: true}, 9, "5, fails: worker w says: denied"},
		{"the broker of another partition hangs", reading(SourceStatus{Offset: 5, Idle: true}), unknown, ""},
	} {
		s, due := dueSource(&shard.Generation{}, shard.SourceState{Point: crdt.Point{Offset: 5}}, c.work, Reach{End: max(c.end, 0)}, c.end != unknown)
		got := ""
		switch {
		case due && s.Fails:
			got = fmt.Sprint(s.Done, ", fails: ", s.Cause)
		case due:
			got = fmt.Sprint(s.Done, ": ", s.Cause)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAnswersOfASlowFunctionAreProgressUnlessFlushesHang(t *testing.T) {
	for read, want := range map[int64]int64{5: 300, 200: 0} {
		work := SourceStatus{Worker: "w", Reads: true, Offset: read, Answered: 300}
		s, _ := dueSource(&shard.Generation{}, shard.SourceState{Point: crdt.Point{Offset: 5}}, work, Reach{End: 1000}, true)
		if s.Steps != want {
			t.Errorf("a worker at offset %d has made %d steps, want %d", read, s.Steps, want)
		}
	}
}

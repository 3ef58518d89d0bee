package play

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/kernel"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// RealGrace is added to the promised bounds for real processes, which share one machine with each other and with the checkers.
const RealGrace = 15 * time.Second

// awaitService waits until each series has had an operation that began after a time, and succeeded.
func (p *Play) awaitService(ctx context.Context, since time.Duration) {
	p.stage.Eventually(ctx, verdict.Drain, "all work is to succeed again under load", func(context.Context) error {
		waiting := map[string]bool{}
		for _, o := range p.stage.Journal.Ops() {
			was, known := waiting[o.Series]
			waiting[o.Series] = (was || !known) && (o.Begin < since || o.Outcome != journal.OK)
		}
		maps.DeleteFunc(waiting, func(_ string, waits bool) bool { return !waits })
		if len(waiting) > 0 {
			return fmt.Errorf("no success of %s", strings.Join(lists.SortedKeys(waiting), ", "))
		}
		return nil
	})
}

// grace returns what is added to the promised bounds of this play.
func grace() time.Duration {
	if kernel.Running() {
		return 0
	}
	return RealGrace
}

func (p *Play) judgeService() {
	s := p.stage
	s.Verdicts.Held(verdict.Service, lists.Count(s.Journal.Ops(), func(o journal.Op) bool { return o.Outcome == journal.OK }))
	promises := s.Journal.Promises()
	for _, gap := range journal.Gaps(s.Journal.Ops(), time.Second/2) {
		for _, stall := range promises.Stalls(gap) {
			judgeStall(s.Verdicts, stall, s.Grace, s.Journal.Faults(), s.Machine)
		}
	}
}

func judgeStall(book *verdict.Book, stall journal.Stall, grace time.Duration, faults []journal.Fault, machine *stage.Machine) {
	if stall.Excess() <= grace {
		return
	}
	summary := fmt.Sprintf("%s: no success from %.1f s to %.1f s, and at most %.1f s are promised", stall.Series, stall.From.Seconds(),
		stall.To.Seconds(), stall.Allowed.Seconds())
	var during []string
	for _, f := range faults {
		if f.Begin < stall.To && f.End >= stall.From-journal.GrayAllowance {
			during = append(during, fmt.Sprintf("%.1f s to %.1f s: %s of %s: %s", f.Begin.Seconds(), f.End.Seconds(), f.Name, f.On, f.Note))
		}
	}
	if grace == 0 || machine.Idled(stall.From, stall.To, stall.Allowed+grace) {
		book.ViolatedAt(stall.From, verdict.Service, summary, during...)
	} else {
		book.Undecided(verdict.Service, summary+", but the machine was busy", during...)
	}
}

// watchMemory checks the nodes' peak memory until ctx ends, where the system tells it.
func (p *Play) watchMemory(ctx context.Context) {
	for !p.o.Race && clock.Sleep(ctx, 2*time.Second) {
		for _, n := range p.stage.Cluster.Nodes() {
			if !n.Runs() {
				continue
			}
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Process().Pid())) // the node may be down
			_, line, _ := strings.Cut(string(status), "RssAnon:")
			var kib int64
			if _, err := fmt.Sscan(line, &kib); err == nil && kib<<10 > nodeMemory && n.Runs() {
				p.stage.Verdicts.Violated(verdict.Processes, fmt.Sprintf("%s has more than its %d MiB of memory", n.ID, nodeMemory>>20), fmt.Sprint(kib>>10, " MiB"))
			}
		}
	}
}

// readLogs looks for what nodes have found themselves.
func (p *Play) readLogs() {
	flipped := p.stage.Journal.Any(func(f journal.Fault) bool { return f.Name == "flipped-byte" })
	for _, file := range p.stage.Cluster.LogFiles() {
		text, err := os.ReadFile(file)
		if err != nil {
			p.stage.Verdicts.Undecided(verdict.Processes, err.Error())
			continue
		}
		judgeLog(p.stage.Verdicts, filepath.Base(filepath.Dir(file)), string(text), flipped)
	}
}

// alarms are texts that no node may log.
var alarms = []struct {
	text    string
	promise verdict.Promise
	lines   int  // that show it
	damage  bool // a flipped byte causes it rightly
}{
	{"WARNING: DATA RACE", verdict.Processes, 40, false},
	{"\npanic: ", verdict.Processes, 30, false},
	{"\nfatal error: ", verdict.Processes, 30, false},
	{"replicas differ", verdict.Convergence, 1, false},
	{"regions differ", verdict.Convergence, 1, false},
	{"the replica is damaged and out", verdict.Durable, 1, true},
	{"Raft log is damaged", verdict.Durable, 1, true},
}

func judgeLog(book *verdict.Book, node, log string, flipped bool) {
	book.Held(verdict.Processes, 1)
	for _, a := range alarms {
		if at := strings.Index(log, a.text); at >= 0 && !(a.damage && flipped) {
			lines := strings.SplitN(log[strings.LastIndexByte(log[:at+1], '\n')+1:], "\n", a.lines+1)
			book.Violated(a.promise, fmt.Sprintf("%s has logged %q", node, strings.Trim(a.text, "\n: ")), lines[:min(len(lines), a.lines)]...)
		}
	}
}

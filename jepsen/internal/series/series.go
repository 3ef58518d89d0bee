// Package series plays one schedule after another, keeps what shows a violation, shrinks it, and writes the report.
package series

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/play"
	"github.com/watershed-db/watershed/jepsen/internal/recording"
	"github.com/watershed-db/watershed/jepsen/internal/report"
	"github.com/watershed-db/watershed/jepsen/internal/sandbox"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// Options say what a series plays.
type Options struct {
	Schedule    *schedule.Schedule // is played in place of the seeds' schedules
	Seed        uint64             // the first one
	Choices     Choices
	NamedFaults bool // the user has named Choices.Faults

	For       time.Duration // after which no schedule begins; 0: no bound
	Count     int           // of schedules; 0: no bound
	Parallel  int
	KeepGoing bool          // after a violation
	Shrink    time.Duration // how long the first violation is shrunk

	Binary, From       string // Binary "": this checkout's build. From is a folder of recordings in a simulation
	Record             string // the archive that the one play becomes
	Processor          string // see play.Options
	Race, TLS, Proxies bool
	Simulate           bool // play in virtual time. Binary is then the simulator

	Command  string // as it was typed
	Again    string // the command that plays a schedule in the same way, without --schedule
	Out      string // the folder of the report
	Progress *Progress
}

type series struct {
	o       Options
	box     *sandbox.Sandbox
	play    play.Options // without schedule and folder
	leftOut []string

	mu     sync.Mutex
	report *report.Run
	begun  int
	first  *report.Play // the first violation, which is added to the report after it is shrunk
}

// ReportFile is the report's name in Options.Out.
const ReportFile = "report.html"

// Run plays the series until it is over or ctx ends, and returns its report. Schedules under way when ctx ends count only with a violation.
func Run(ctx context.Context, o Options) (_ *report.Run, err error) {
	s, err := open(ctx, o)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.box.Close()) }()
	if err := errors.Join(s.prepareBuilds(ctx), os.MkdirAll(o.Out, 0o755)); err != nil {
		return nil, err
	}
	o.Progress.Say("testing " + s.report.Build + s.linkMode())
	s.report.Began = time.Now()
	defer clock.Beside(ctx, o.Progress.run)()
	s.playAll(ctx)
	if s.first != nil {
		s.shrink(ctx, s.first)
		s.blame(ctx, s.first)
		s.report.Add(s.first)
	}
	s.report.Interrupted = ctx.Err() != nil
	var page bytes.Buffer
	return s.report, errors.Join(s.report.WriteHTML(&page), os.WriteFile(filepath.Join(o.Out, ReportFile), page.Bytes(), 0o644))
}

// loadOver is the time over which the machine's load is judged.
const loadOver = 3 * time.Second

// playAll plays the schedules. One begins beside others only while the machine has half of its time to spare: beyond that, leases
// lapse and work piles up, and no verdict comes. Virtual time does not depend on the machine.
func (s *series) playAll(ctx context.Context) {
	var players sync.WaitGroup
	var playing atomic.Int64
	var machine stage.Machine
	now := func() time.Duration { return time.Since(s.report.Began) }
	defer clock.Beside(ctx, func(ctx context.Context) { machine.Watch(ctx, now) })()
	defer players.Wait()
	for last := now(); ctx.Err() == nil; clock.Sleep(ctx, 20*time.Millisecond) {
		at, n := now(), int(playing.Load())
		crowded := n > 0 && !s.o.Simulate && (at-last < loadOver || machine.Spare(at-loadOver, at) < loadOver/2)
		if n >= s.o.Parallel || crowded {
			continue
		}
		next, ok := s.next()
		if !ok {
			return
		}
		last = at
		playing.Add(1)
		players.Go(func() {
			defer playing.Add(-1)
			s.playAndCount(ctx, next)
		})
	}
}

// First returns the schedule that a series would begin with on this machine.
func First(ctx context.Context, o Options) (schedule.Schedule, error) {
	s, err := open(ctx, o)
	if err != nil {
		return schedule.Schedule{}, err
	}
	first, _ := s.next()
	return first, s.box.Close()
}

func open(ctx context.Context, o Options) (*series, error) {
	box, err := o.openSandbox()
	if err != nil {
		return nil, err
	}
	s := &series{o: o, box: box, play: play.Options{Record: o.Record != "", TLS: o.TLS, Race: o.Race, Processor: strings.Fields(o.Processor)}, report: &report.Run{
		Command: o.Command, Machine: fmt.Sprintf("%s/%s, %d cores", runtime.GOOS, runtime.GOARCH, runtime.NumCPU()),
	}}
	if o.Race {
		s.report.Options = append(s.report.Options, "race detector")
	}
	if o.Processor != "" {
		s.report.Options = append(s.report.Options, "another processor")
	}
	if o.TLS {
		s.report.Options = append(s.report.Options, "TLS")
	}
	asked := o.Choices.Servers
	if o.Schedule != nil {
		asked = o.Schedule.Servers
	}
	if err = s.prepareServers(ctx, asked); err == nil {
		err = cmp.Or(s.prepareFaults(), s.prepareRecordings())
	}
	if err != nil {
		return nil, errors.Join(err, box.Close())
	}
	return s, nil
}

func (o Options) openSandbox() (*sandbox.Sandbox, error) {
	if o.Simulate {
		return sandbox.OpenSimulated()
	}
	return sandbox.Open(o.Proxies)
}

func (s *series) linkMode() string {
	switch {
	case s.o.Simulate:
		return " in virtual time"
	case s.box.NoNamespaces != "":
		return fmt.Sprintf("; links are broken in %s, since %s", s.box.Network, s.box.NoNamespaces)
	}
	return "; links are broken in " + string(s.box.Network)
}

// next returns the next schedule, unless the series is over. One that would mostly lie beyond Options.For does not begin.
func (s *series) next() (schedule.Schedule, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	takes := s.o.Choices.Length
	if s.o.Simulate {
		takes = 0
	}
	late := s.o.For > 0 && s.begun > 0 && time.Since(s.report.Began)+takes > s.o.For
	if late || s.o.Count > 0 && s.begun >= s.o.Count || s.first != nil && !s.o.KeepGoing {
		return schedule.Schedule{}, false
	}
	s.begun++
	if s.o.Schedule != nil {
		next := *s.o.Schedule
		if s.o.Simulate { // the same seed would very likely give the same history
			next.Seed += uint64(s.begun - 1)
		}
		return next, true
	}
	return s.o.Choices.Draw(s.o.Seed + uint64(s.begun-1)), true
}

// playOnce plays a schedule, and calls use with its result and its folder, which is removed afterwards.
func (s *series) playOnce(ctx context.Context, o play.Options, c schedule.Schedule, label string, use func(p *report.Play, dir string)) {
	dir, err := os.MkdirTemp(s.box.Dir, "")
	defer os.RemoveAll(dir)
	o.Schedule, o.Dir = c, dir
	if err = errors.Join(err, os.Chmod(dir, 0o755)); err == nil && c.Recording != "" {
		err = s.unpack(&o)
	}
	if err != nil {
		use(&report.Play{Schedule: c, Trouble: err.Error()}, dir)
		return
	}
	say, done := s.o.Progress.begin(label)
	p := s.box.Play(ctx, o, say)
	if done(); ctx.Err() == nil || p.Status() == verdict.Violated {
		use(p, dir)
	}
}

func (s *series) playAndCount(ctx context.Context, c schedule.Schedule) {
	s.playOnce(ctx, s.play, c, fmt.Sprintf("seed %d", c.Seed), func(p *report.Play, dir string) {
		p.LeftOut = slices.Concat(s.leftOut, p.LeftOut)
		if p.Status() == verdict.Held && s.o.Record != "" {
			if err := recording.Pack(dir, s.o.Record); err != nil {
				p.Trouble = err.Error()
			}
		}
		if p.Status() != verdict.Held {
			s.keep(p, dir)
		}
		s.o.Progress.ended(p)
		s.mu.Lock()
		defer s.mu.Unlock()
		if p.Status() == verdict.Violated && s.first == nil {
			s.first = p
			return
		}
		s.report.Add(p)
	})
}

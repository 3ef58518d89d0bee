package series

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/nemesis"
	"github.com/watershed-db/watershed/jepsen/internal/report"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// keep saves the schedule, the result, the logs and the workloads' files of a play that has not held, beside the report.
func (s *series) keep(p *report.Play, dir string) {
	if err := s.copyOut(p, dir); err != nil {
		s.o.Progress.Say(fmt.Sprintf("not all files of seed %d are kept: %v", p.Schedule.Seed, err))
	}
}

func (s *series) copyOut(p *report.Play, dir string) error {
	p.Kept = filepath.Join(s.o.Out, fmt.Sprintf("seed-%d", p.Schedule.Seed))
	for n := 2; errors.Is(os.Mkdir(p.Kept, 0o755), os.ErrExist); n++ { // a file's schedule may be played many times
		p.Kept = filepath.Join(s.o.Out, fmt.Sprintf("seed-%d-%d", p.Schedule.Seed, n))
	}
	err := s.save(p, "schedule.yaml", p.Schedule)
	for _, pattern := range []string{"*/node.log", "result.json", stage.KeptFolder + "/*"} {
		files, _ := filepath.Glob(filepath.Join(dir, pattern)) // the patterns are well formed
		for _, file := range files {
			name := filepath.Base(file)
			if name == "node.log" {
				name = filepath.Base(filepath.Dir(file)) + ".log"
			}
			text, e := os.ReadFile(file)
			err = errors.Join(err, e, os.WriteFile(filepath.Join(p.Kept, name), text, 0o644))
		}
	}
	return err
}

// save writes a schedule to a play's folder, and makes it the one that repeats the play.
func (s *series) save(p *report.Play, name string, c schedule.Schedule) error {
	file := filepath.Join(p.Kept, name)
	p.Repeat = s.o.Again + " --schedule " + Quote(file)
	return os.WriteFile(file, []byte(c.String()), 0o644)
}

// Quote returns a word as a shell needs it.
func Quote(word string) string {
	if word != "" && !strings.ContainsAny(word, " \t\n'\"\\$`&|;<>()*?[]{}#~!") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// shrinkTries is how often a smaller schedule is played before it counts as passing: timing has a part in most violations.
// In virtual time a second play would only repeat the first.
const shrinkTries = 2

// shrink looks for the least of a play's schedule that violates one of the same promises.
func (s *series) shrink(ctx context.Context, p *report.Play) {
	if s.o.Shrink == 0 || ctx.Err() != nil {
		return
	}
	s.o.Progress.Say(fmt.Sprintf("shrinking seed %d for up to %s; Ctrl-C keeps what is found by then", p.Schedule.Seed, s.o.Shrink))
	ctx, cancel := context.WithTimeout(ctx, s.o.Shrink)
	defer cancel()
	broken, tries := violated(p), shrinkTries
	if s.o.Simulate {
		tries = 1
	}
	schedule.Shrink(p.Schedule, func(c schedule.Schedule) (fails bool) {
		if nemesis.Check(c) != nil || nemesis.Wants(c, nemesis.OldBuild) != (s.play.Builds.Old != "") {
			return false
		}
		for try := 0; try < tries && !fails && ctx.Err() == nil; try++ {
			s.playOnce(ctx, s.play, c, fmt.Sprintf("%d steps", len(c.Steps)), func(again *report.Play, _ string) {
				fails = slices.ContainsFunc(violated(again), func(name string) bool { return slices.Contains(broken, name) })
			})
		}
		if fails {
			p.Shrunk = &c
			s.o.Progress.Say(fmt.Sprintf("it still fails with %d of %d steps, and with %s", len(c.Steps), len(p.Schedule.Steps), strings.Join(c.Workloads, ", ")))
		}
		return fails
	})
	if p.Shrunk == nil {
		s.o.Progress.Say("no smaller schedule has failed")
	} else if err := s.save(p, "shrunk.yaml", *p.Shrunk); err != nil {
		s.o.Progress.Say(err.Error())
	}
}

// blame plays a schedule with an upgrade once on each build alone, and notes the outcome in its violations. A wrong row that is found
// in the end may be the work of either.
func (s *series) blame(ctx context.Context, p *report.Play) {
	if s.play.Builds.Old == "" || s.o.Shrink == 0 {
		return
	}
	alone := nemesis.WithoutUpgrade(*cmp.Or(p.Shrunk, &p.Schedule))
	names := []string{"the old build", "the new build"}
	for i, binary := range []string{s.play.Builds.Old, s.play.Builds.New} {
		o := s.play
		o.Builds = nemesis.Builds{New: binary}
		o.Formats = [2]int{o.Formats[i], o.Formats[i]}
		s.playOnce(ctx, o, alone, names[i]+" alone", func(again *report.Play, _ string) {
			for _, v := range p.Verdicts {
				if v.Status == verdict.Violated && slices.Contains(violated(again), v.Name) {
					v.Findings[0].Summary = names[i] + " violates this alone too; " + v.Findings[0].Summary
				}
			}
		})
	}
}

func violated(p *report.Play) []string {
	return lists.Map(lists.Filter(p.Verdicts, func(v verdict.Verdict) bool { return v.Status == verdict.Violated }), func(v verdict.Verdict) string { return v.Name })
}

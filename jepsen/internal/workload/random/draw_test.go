package random

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestSeedsDrawEveryKindOfJob(t *testing.T) {
	features := map[string]func(*spec) bool{
		"a script with appends":    func(s *spec) bool { return s.script && s.form == appends },
		"a script with upserts":    func(s *spec) bool { return s.script && s.form == upserts },
		"a ttl":                    func(s *spec) bool { return s.ttl },
		"a regional job":           func(s *spec) bool { return s.regional },
		"an owner's rows":          func(s *spec) bool { return s.fromOwner },
		"stages in every region":   func(s *spec) bool { return s.form == versioned && !s.fromOwner && !s.oneStage },
		"a chain of appends":       func(s *spec) bool { return s.writer != nil && s.writer.form == appends },
		"a chain of upserts":       func(s *spec) bool { return s.writer != nil && s.writer.form == upserts },
		"a ranked chain of counts": func(s *spec) bool { return s.writer != nil && s.writer.form == upserts && s.onlyGrows() && !s.regional },
		"a regional chain":         func(s *spec) bool { return s.writer != nil && s.regional },
		"a join with two sinks":    func(s *spec) bool { return s.shared && s.form == upserts && len(s.inputs) > 1 },
		"windows after two steps":  func(s *spec) bool { return s.windowed && len(s.views) > 2 },
	}
	for seed := range uint64(600) {
		for _, s := range drawJobs(rand.New(rand.NewPCG(seed, 0)), pace{"random", time.Second}, defaults{defaultForms: seed%2 == 0, sharedTarget: true}, 2) {
			if version, err := versionOf(s.file(7)); err != nil || version != 7 {
				t.Fatalf("version 7 reads as %d: %v", version, err)
			}
			for name, has := range features {
				if has(s) {
					delete(features, name)
				}
			}
		}
	}
	for name := range features {
		t.Errorf("no seed draws %s", name)
	}
}

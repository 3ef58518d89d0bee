package random

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestSeedsDrawEveryKindOfJob(t *testing.T) {
	features := map[string]func(*spec) bool{
		"a script with appends":   func(s *spec) bool { return s.script && s.form == appends },
		"a script with upserts":   func(s *spec) bool { return s.script && s.form == upserts },
		"a ttl":                   func(s *spec) bool { return s.ttl },
		"a regional job":          func(s *spec) bool { return s.regional },
		"an owner's rows":         func(s *spec) bool { return s.fromOwner },
		"stages in every region":  func(s *spec) bool { return s.form == versioned && !s.fromOwner && !s.oneStage },
		"a chain of appends":      func(s *spec) bool { return s.writer != nil && s.writer.form == appends },
		"a chain of upserts":      func(s *spec) bool { return s.writer != nil && s.writer.form == upserts },
		"windows after two steps": func(s *spec) bool { return s.windowed && len(s.views) > 2 },
	}
	for seed := range uint64(300) {
		for _, s := range drawJobs(rand.New(rand.NewPCG(seed, 0)), pace{"random", time.Second}, 2) {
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

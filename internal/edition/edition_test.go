package edition

import (
	"maps"
	"slices"
	"testing"
)

// Jobs store the index of their edition, and each node chooses their defaults from it.
func TestAReleasedEditionKeepsItsDefaults(t *testing.T) {
	if got := slices.Index(Years, Of2027); got != 1 {
		t.Errorf("2027 has the index %d, want 1", got)
	}
	released := map[Option][]string{
		KafkaFrom:        {"every-region"},
		KafkaForm:        {"upsert", "append", "rows"},
		KafkaCorrections: {"reject", "append"},
		KafkaUnreachable: {"wait"},
		TargetFrom:       {"owner"},
		FilesEvery:       {"1m"},
	}
	options := slices.Collect(maps.Keys(released))
	for _, d := range Defaults {
		options = append(options, d.Option)
	}
	for _, o := range options {
		if got := Of2027.Values(o); !slices.Equal(got, released[o]) {
			t.Errorf("in 2027, %+v has the defaults %q, want %q", o, got, released[o])
		}
		if got := None.Values(o); got != nil {
			t.Errorf("without an edition, %+v has the defaults %q", o, got)
		}
	}
	for name, has := range map[string]func(Edition) bool{
		"Autoscales": Edition.Autoscales, "ExpiresJoins": Edition.ExpiresJoins, "SortsJoins": Edition.SortsJoins,
	} {
		if !has(Of2027) || has(None) {
			t.Errorf("%s is %t in 2027, and %t without an edition", name, has(Of2027), has(None))
		}
	}
}

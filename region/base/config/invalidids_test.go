package config

import (
	"slices"
	"testing"
)

func TestARunningNodeOnlyAddsInvalidSchemaIDs(t *testing.T) {
	with := func(url string, ids ...int) Config {
		return Config{SchemaRegistries: []SchemaRegistry{{URL: url, InvalidIDs: ids}}}
	}
	running := with("a", 7)
	for _, c := range []struct {
		file Config
		want []int
	}{{with("a", 7, 9), []int{7, 9}}, {with("a", 9), []int{7}}, {with("b", 7, 9), []int{7}}} {
		if got := running.Follow(c.file).SchemaRegistries[0].InvalidIDs; !slices.Equal(got, c.want) {
			t.Errorf("after %v: %v, want %v", c.file.SchemaRegistries, got, c.want)
		}
	}
}

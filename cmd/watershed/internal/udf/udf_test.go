package udf

import (
	"slices"
	"testing"
)

func TestDevPassesOnTheEnvironmentThatRunDoesByName(t *testing.T) {
	t.Setenv("API_KEY", "secret")
	t.Setenv("TZ", "Asia/Tokyo")
	p, err := ForNode("zones.py")
	if err != nil || !slices.Contains(p.PassEnv, "API_KEY") || slices.Contains(p.PassEnv, "TZ") || len(p.Env) > 0 {
		t.Errorf("%+v, %v", p, err)
	}
}

package config

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/edition"
)

func TestEditionAndCompatibilityAreOneSetting(t *testing.T) {
	example, err := os.ReadFile("../../deploy/node.yaml")
	if err != nil {
		t.Fatal(err)
	}
	newest := Flags{Environment: EditionChoice{Edition: edition.Of2027}}
	for _, c := range []struct {
		lines string
		flags Flags
		want  string
	}{
		{"", newest, "2027<nil>"},
		{"compatibility: cb6af059", newest, "is not supported"},
		{"edition: 2027", Flags{Environment: EditionChoice{Compatibility: edition.ThirdRelease}}, "2027<nil>"},
		{"compatibility: 139ff7e5", Flags{Edition: edition.None}, "none<nil>"},
		{"edition: 2026", Flags{}, "expected 2027 or none"},
	} {
		parsed, err := ParseWith("node.yaml", []byte(strings.Replace(string(example), "\nedition: 2027", "\n"+c.lines, 1)), c.flags)
		if got := fmt.Sprint(parsed.EditionChoice().Value(), err); !strings.Contains(got, c.want) {
			t.Errorf("%q with %+v gives %s, want %s", c.lines, c.flags, got, c.want)
		}
	}
}

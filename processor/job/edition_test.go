package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/internal/format"
)

func TestAnEditionChoosesOnlyWhatAFileLeavesOut(t *testing.T) {
	defer func(table []editionDefault) { editionDefaults = table }(editionDefaults)
	editionDefaults = []editionDefault{{edition.Of2027, "sources.idle_after", "7s"}, {edition.Of2027, "emit.from", "every-region"}}
	const file = `
name: a
window: {tumbling: 1m}
sources:
  - {topic: s, format: json, time: at, key: [k], aggregates: {m: count()}}
  - {topic: t, format: json, time: at, key: [k], aggregates: {n: count()}, idle_after: 9s}`
	for _, c := range []struct {
		line         string
		pinned, want edition.Edition
		idle         int64
	}{
		{"", edition.FourthRelease, edition.None, 30_000},
		{"", edition.Of2027, edition.Of2027, 7000},
		{"edition: 2027", edition.None, edition.Of2027, 7000},
		{"edition: none", edition.Of2027, edition.None, 30_000},
	} {
		p, err := Load("a.yaml", []byte(c.line+file), WithEdition(Announced(), c.pinned))
		if err != nil {
			t.Fatal(err)
		}
		if got, in := EditionOf(BuiltinsOf(p)), p.Sources(); got != c.want || in[0].IdleAfter != c.idle || in[1].IdleAfter != 9000 || p.Emit.EveryRegion {
			t.Errorf("%+v: the edition is %s, and idle_after %d and %d", c, got, in[0].IdleAfter, in[1].IdleAfter)
		}
		if (p.Review.SyntaxFormat == format.Editions) != (c.line != "") {
			t.Errorf("%+v: the file needs format %d", c, p.Review.SyntaxFormat)
		}
	}
	if _, err := Parse("a.yaml", []byte("edition: 2026"+file)); !strings.Contains(fmt.Sprint(err), `a.yaml:1:10: edition is "2026"`) {
		t.Error(err)
	}
}

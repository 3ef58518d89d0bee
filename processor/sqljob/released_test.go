package sqljob

import (
	"cmp"
	"flag"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/processor/sql/translation"
)

var freeze = flag.Bool("freeze", false, "write testdata/released; only to add a release")

// sampleTexts returns SQL in all dialects: the queries of this package's tests, the benchmarks, and the examples.
func sampleTexts(t *testing.T) (texts []string) {
	for _, query := range queries(t) {
		texts = append(texts, fileOf(strings.TrimSpace(query)))
	}
	for _, pattern := range []string{"examples/*", "jepsen/nexmark/queries", "jepsen/e2e/testdata/layouts"} {
		names, _ := filepath.Glob(root + pattern + "/*.sql")
		for _, name := range names {
			texts = append(texts, read(t, name))
		}
	}
	for c := range strings.SplitSeq(read(t, "../sql/dialect/testdata/rows"), "\n\n") {
		c, _, _ = strings.Cut("\n"+c, "\n----")
		for _, engine := range []string{"flink", "risingwave"} {
			if _, script, ok := strings.Cut(c, "\n"+engine+"\n"); ok {
				texts = append(texts, read(t, "testdata/"+engine+".sql")+script)
			}
		}
	}
	return texts
}

// Each line of testdata/released has the checksum of a text, and those of its job files in each release and edition. Newer texts are not in it.
func TestReleasedVersionsKeepTheirBytes(t *testing.T) {
	const name = "testdata/released"
	frozen := read(t, name)
	releases := []struct {
		version translation.Version
		edition edition.Edition
	}{{translation.FourthRelease, ""}, {translation.FifthRelease, ""}, {translation.SixthRelease, ""}, {translation.SixthRelease, edition.Of2027}}
	var lines []string
	for _, text := range sampleTexts(t) {
		line := fmt.Sprintf("%08x:", crc32.ChecksumIEEE([]byte(text)))
		_, rest, known := strings.Cut(frozen, line)
		if !known && !*freeze {
			continue
		}
		for i, release := range releases {
			v := version{Version: release.version}
			if !slices.Contains(versionsOf(text), v) {
				t.Fatalf("a running job of version %d is not recognized", v.Version)
			}
			files, err := openEach(t.Context(), "x.sql", []byte(text), beside, func(r result) (*File, error) {
				r.edition = cmp.Or(r.edition, release.edition)
				return r.open(v)
			})
			var all []byte
			for _, f := range files {
				all = append(all, f.Translation()...)
			}
			sum := fmt.Sprintf("%08x", crc32.ChecksumIEEE(all))
			if !*freeze && sum != strings.Fields(rest)[i] {
				t.Errorf("%+v has changed for\n%s\nIt now gives\n%s%v", release, text, all, err)
			}
			line += " " + sum
		}
		lines = append(lines, line+"\n")
	}
	if want := strings.Count(frozen, "\n"); len(lines) < want*9/10 {
		t.Errorf("only %d of the %d texts are left", len(lines), want)
	}
	if *freeze {
		slices.Sort(lines)
		if err := os.WriteFile(name, []byte(strings.Join(slices.Compact(lines), "")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

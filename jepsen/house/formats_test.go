package house

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The core knows the newest format and the previous one. Only these know what earlier releases have stored.
var knowOldData = []string{"region/node/migrate/", "processor/migrate/", "jepsen/fixtures/", "CHANGELOG.md", "jepsen/house/formats_test.go"}

// refusesCompatibility has to name the variable that it refuses.
const refusesCompatibility = "cmd/watershed/internal/cli/edition.go"

func TestOnlyTheConvertersKnowEarlierReleases(t *testing.T) {
	// inGoOr selects the Go files, and all files below some directories.
	inGoOr := func(dirs ...string) func(string) bool {
		return func(name string) bool {
			return path.Ext(name) == ".go" || slices.ContainsFunc(dirs, func(dir string) bool { return within(name, dir) })
		}
	}
	searches := []struct {
		what    string
		in      func(name string) bool
		pattern *regexp.Regexp
	}{
		{"a gate of an older format", inGoOr(), regexp.MustCompile(`(?:[<>]=?|since:) format\.\w+`)},
		{"a version of a translation or a built-in", inGoOr(), regexp.MustCompile(`translation\.[A-Z]\w*|versions\.(?:has|of)\(|BuiltinsAt`)},
		{"a switch for old behaviour", func(name string) bool { return name != refusesCompatibility },
			regexp.MustCompile(`WATERSHED_COMPATIBILITY|OldLayout|unicode15\.|legacyMetrics|old=no`)},
		{"the commit of an old release", inGoOr("docs", "deploy", ".ci"), regexp.MustCompile(`8bd1cb2|a4078d4|139ff7e5|23dfad1a|cb6af059|aa47196d`)},
		{"history", inGoOr("docs"), regexp.MustCompile(`[Bb]efore format\b|(?:[Ff]irst|[Ss]econd|[Tt]hird|[Ff]ourth|[Ff]ifth|[Ss]ixth) release`)},
	}
	ofOneFormat := regexp.MustCompile(`/format[0-9]+_`)
	for name, text := range texts(t) {
		if slices.ContainsFunc(knowOldData, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			continue
		}
		if ofOneFormat.MatchString(name) {
			t.Errorf("%s is named after a format: name it after its subject", name)
		}
		for _, s := range searches {
			if !s.in(name) {
				continue
			}
			for _, found := range s.pattern.FindAllString(text, -1) {
				if !strings.HasSuffix(found, "format.Newest") && !strings.HasSuffix(found, "format.Previous") {
					t.Errorf("%s has %q, which is %s: see internal/format/DESIGN.md", name, found, s.what)
				}
			}
		}
	}
}

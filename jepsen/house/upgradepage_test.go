package house

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestOnlyThePageOnUpgradesNamesFormatsAndOtherBuilds(t *testing.T) {
	history := regexp.MustCompile(`(?i)\bformats?\s+\d|\b(older|newer|earlier)\s+(build|release)|\bfirst\s+release`)
	top, _ := filepath.Glob("../../docs/*.md")
	below, _ := filepath.Glob("../../docs/*/*.md")
	if len(top) == 0 || len(below) == 0 {
		t.Fatal("the manual is not found")
	}
	for _, page := range append(append(top, below...), "../../README.md") {
		if filepath.Base(page) == "upgrade.md" {
			continue
		}
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		text = regexp.MustCompile(`(?s)\n## upgrade\n.*?\n## `).ReplaceAll(text, nil) // the help of that command
		for _, found := range history.FindAll(text, -1) {
			t.Errorf("%s says %q: that belongs in docs/upgrade.md", page, found)
		}
	}
}

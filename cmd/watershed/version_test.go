package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
)

// TestEveryFormatIsDocumented compares the table in internal/format/DESIGN.md with the versions of this binary.
func TestEveryFormatIsDocumented(t *testing.T) {
	text, err := os.ReadFile("../../internal/format/DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, found := strings.Cut(string(text), "## What has a version")
	if !found {
		t.Fatal("the table's heading is gone")
	}
	documented := map[string]string{}
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) < 4 || !strings.Contains(cells[1], "`") {
			continue
		}
		for name := range strings.SplitSeq(cells[1], ",") {
			documented[strings.Trim(name, " `")] = strings.TrimSpace(cells[2])
		}
	}
	var v struct{ Formats map[string]int }
	out, stderr, status := watershed(t, "version", "--output", "json")
	if err := json.Unmarshal(out, &v); err != nil || status != cli.StatusOK {
		t.Fatalf("status %d, %v\n%s%s", status, err, out, stderr)
	}
	for name, number := range v.Formats {
		if documented[name] != fmt.Sprint(number) {
			t.Errorf("%s has version %d, the table says %q", name, number, documented[name])
		}
		delete(documented, name)
	}
	for name := range documented {
		t.Errorf("%s is in the table, and is none of the binary's", name)
	}
}

package dev

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestNewerIsRefused: a file with a newer version is refused, and the error names both versions.
func TestNewerIsRefused(t *testing.T) {
	dir := t.TempDir()
	text := fmt.Sprintf(`{"version": %d, "regions": {}}`, endpointsVersion+1)
	if err := os.WriteFile(endpointsFile(dir), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	_, endpoints := ReadEndpoints(dir)
	for name, err := range map[string]error{
		"dev endpoints": endpoints, "dev layout": (&layout{Version: layoutVersion + 1}).check("layout.json"),
	} {
		version := Formats()[name]
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("version %d, and this build reads up to version %d", version+1, version)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

package service

import (
	"testing"

	"github.com/watershed-db/watershed/internal/captured"
)

func TestTheGrantOfADirectoryNamesAllBelowIt(t *testing.T) {
	for path, want := range map[string]string{".": "**", "./": "**", "d": "d/**", "d.csv/": "d.csv/**", "d.csv": "d.csv", "d/*": "d/*", "d*/": "d*", "d[^/]": "d?"} {
		if got := captureGrant(captured.Table{Target: captured.Target{Kind: captured.Files, Name: "lake"}, Name: path}); got != "files:lake/"+want {
			t.Errorf("%s needs a grant on %s, want %s", path, got, want)
		}
	}
}

package matrix

import "testing"

func TestHalfOfATransferIsFoundInAnOpenWindow(t *testing.T) {
	for name, c := range map[string]struct {
		seen sighting
		flaw string
	}{
		"whole transfers": {sighting{by: inQuery, rows: []string{`{"k":1,"net":0}`, `{"k":2,"net":0}`}}, ""},
		"a query":         {sighting{by: inQuery, rows: []string{`{"k":1,"net":0}`, `{"k":2,"net":-5}`}}, "never true"},
		"a watch":         {sighting{by: inWatch, rows: []string{`{"k":1,"net":5}`}}, "never true"},
		"a retraction":    {sighting{by: inWatch, rows: []string{`{"k":1}`}, deletes: true}, ""},
	} {
		wantFlaw(t, name, file{kind: kindNamed("windows")}.judgeOpen([]sighting{c.seen}), c.flaw)
	}
}

package folds

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/jepsen/versions"
)

func TestDicesRowsMustFormOneLineWithEachEventOnce(t *testing.T) {
	in := read([]oracle.Partition{logOf("east", value("a", 1, 0), value("b", 3, 0))}, 0)
	row := func(epoch uint64, at int64, cause, previous, token string) outlet.Version {
		return sent(epoch, versions.ID{End: at}, fmt.Sprintf(`{"cause":%q,"previous":%q,"token":%q}`, cause, previous, token))
	}
	type rows = []outlet.Version
	a, timer, b := row(1, 1, "a", "", "x"), row(1, 2, "", "x", "y"), row(1, 3, "b", "y", "z")
	for name, c := range map[string]struct {
		rows      rows
		forgetful bool
		want      string
	}{
		"once":              {rows{a, timer, b}, false, "right"},
		"after a takeover":  {rows{a, timer, b, row(2, 3, "b", "y", "z")}, false, "right"},
		"after a force":     {rows{a, timer, b, row(2, 3, "b", "y", "w")}, true, "right"},
		"taken back":        {rows{a, timer, b, row(2, 3, "b", "y", "w")}, false, "violation: a row that was sent is taken back"},
		"the first":         {rows{a, timer}, false, "behind"},
		"a row is not sent": {rows{a, b}, true, "mismatch"},
		"a state is lost":   {rows{a, row(2, 3, "b", "", "z")}, true, "mismatch"},
		"folded twice":      {rows{a, timer, b, row(2, 4, "a", "z", "w")}, true, "violation: an event is folded twice"},
		"sent twice":        {rows{a, a}, true, "violation: a row is there twice"},
		"changed":           {rows{a, row(2, 1, "b", "", "x")}, true, "violation: a row comes again, changed"},
		"a name again":      {rows{a, row(2, 1, "b", "x", "y")}, true, "violation: a row's time and number"},
		"another key's":     {rows{row(1, 1, "c", "", "x")}, true, "violation: a row is of an event"},
		"no token":          {rows{row(1, 1, "a", "", "")}, true, "violation: a row is not what"},
	} {
		if _, err := checkDice(outlet.Contents{Versions: c.rows}, in, c.forgetful); !strings.HasPrefix(outcome(err), c.want) {
			t.Errorf("%s: %s (%v), want %s", name, outcome(err), err, c.want)
		}
	}
}

package mysql

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestAChangeReplacesOnlyALowerVersionOfItsKey(t *testing.T) {
	held := version{key: "7", generation: "g", writer: "g", epoch: 2, revision: 5, complete: true}
	for name, c := range map[string]struct {
		edit func(*change)
		want string
	}{
		"the same rank":            {func(*change) {}, "written"},
		"a lower revision":         {func(c *change) { c.revision-- }, ""},
		"a partial row":            {func(c *change) { c.complete = false }, ""},
		"a higher epoch":           {func(c *change) { c.epoch, c.revision = 3, 1 }, "written"},
		"a new job":                {func(c *change) { c.generation, c.epoch = "h", 1 }, "written"},
		"a retraction":             {func(c *change) { c.row.Hidden = true }, "deleted"},
		"a lower retraction":       {func(c *change) { c.row.Hidden, c.epoch = true, 1 }, ""},
		"a misfit":                 {func(c *change) { c.misfit = errors.New("too long") }, "deleted rejected"},
		"another key":              {func(c *change) { c.key = "007" }, "rejected"},
		"another generation's key": {func(c *change) { c.key, c.writer = "007", "h" }, "written"},
	} {
		next := &change{version: held, row: new(rows.Row)}
		c.edit(next)
		got := lists.Map(decide([]version{held}, []*change{next}, false), func(s *slot) string {
			if s.after == nil {
				return "deleted"
			}
			return "written"
		})
		if next.misfit != nil {
			got = append(got, "rejected")
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

package outlet

import (
	"context"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/nexmark"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// SettleRows waits until every consumer of a job's sink has the wanted rows. Call it as Settle.
func (o Outlet) SettleRows(ctx context.Context, s *stage.Stage, job string, sessions bool, want nexmark.Answer) bool {
	costs := CostsOf(s)
	var contents Contents
	what := job + " in " + o.Kind
	right := o.Settle(ctx, s, verdict.Output, job, what, func(ctx context.Context) (_ int, err error) {
		if contents, err = o.Read(ctx); err != nil {
			return 0, err
		}
		if len(contents.Flaws) > 0 {
			return 0, stream.Violates(verdict.Output, contents.Flaws[0], contents.Flaws...)
		}
		return len(want.Rows), costs.JudgeConsumers(o, contents.Versions, sessions, func(rows []versions.Version) error {
			return Compare(lists.Map(rows, func(v versions.Version) string { return v.Text }), want)
		})
	})
	if !right {
		contents.Keep(s, what)
	}
	return right
}

// Keep saves all versions beside the report.
func (c Contents) Keep(s *stage.Stage, name string) {
	_ = s.Keep(name+".txt", []byte(strings.Join(lists.Map(c.Versions, Version.String), "\n")+"\n")) // a verdict stands without it
}

// Compare returns nil if rows, as JSON, are the wanted ones.
func Compare(rows []string, want nexmark.Answer) error {
	got, err := want.Print(rows)
	if err != nil {
		return stream.Violates(verdict.Output, err.Error())
	}
	return stream.CompareLines(got, want.Rows)
}

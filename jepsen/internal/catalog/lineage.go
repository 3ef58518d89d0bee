package catalog

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Generations are those of one job.
type Generations []*watershedv1.Generation

func (gs Generations) String() string {
	return strings.Join(lists.Map(gs, func(g *watershedv1.Generation) string {
		return fmt.Sprintf("%s (%x) %s", g.GetName(), g.GetId(), g.GetState())
	}), ", ")
}

// Has reports whether one of them has an id.
func (gs Generations) Has(id []byte) bool {
	return slices.ContainsFunc(gs, func(g *watershedv1.Generation) bool { return bytes.Equal(g.GetId(), id) })
}

// Named returns the id of one of them, or nil.
func (gs Generations) Named(name string) []byte {
	g, _ := lists.Find(gs, func(g *watershedv1.Generation) bool { return g.GetName() == name })
	return g.GetId()
}

func (gs Generations) running() []byte {
	g, _ := lists.Find(gs, func(g *watershedv1.Generation) bool { return g.GetState() == "running" })
	return g.GetId()
}

// Lineage records the replays and switches of a job that nobody pauses or rescales.
type Lineage struct {
	switches History[Generations]
	replays  History[Generations] // with the switches, after which a generation may be deleted
}

// Replay gives that command, which may abandon an earlier replay.
func (l *Lineage) Replay(ctx context.Context, s *stage.Stage, c *client.Client, in *watershedv1.ReplayRequest) (out *watershedv1.ReplayResponse, err error) {
	err = l.replays.Give(s, "a replay", nil, func() (Response[Generations], error) {
		out, err = c.ReplayJob(ctx, in)
		id := Generations(out.GetLineage().GetGenerations()).Named(out.GetGeneration())
		return Response[Generations]{Changed: out.GetBegun(), Missing: out.GetMissing(),
			Leaves: func(gs Generations) bool { return id == nil || gs.Has(id) }}, err
	})
	return out, err
}

// Switch gives that command.
func (l *Lineage) Switch(ctx context.Context, s *stage.Stage, c *client.Client, in *watershedv1.SwitchRequest) (out *watershedv1.SwitchResponse, err error) {
	what := fmt.Sprintf("the switch {%v}", in)
	err = l.replays.Give(s, what, nil, func() (Response[Generations], error) {
		err := l.switches.Give(s, what, nil, func() (Response[Generations], error) {
			out, err = c.SwitchJob(ctx, in)
			id := Generations(out.GetLineage().GetGenerations()).running()
			return Response[Generations]{Changed: out.GetChanged(), Missing: out.GetMissing(),
				Leaves: func(gs Generations) bool { return bytes.Equal(gs.running(), id) }}, err
		})
		return Response[Generations]{Changed: out.GetChanged(), Missing: out.GetMissing()}, err
	})
	return out, err
}

// Await is the function of that name for the job's replays and switches.
func (l *Lineage) Await(ctx context.Context, s *stage.Stage, job string) (ok bool) {
	return Await(ctx, s, job, func(ctx context.Context, v View) (int, error) {
		shown, err := v.Client.ShowJobBriefly(ctx, job)
		if err != nil {
			return 0, err
		}
		final := Generations(shown.GetJob().GetLineage().GetGenerations())
		if _, err := Judge(v.Past, l.switches.Commands(), final, v.Conflicts[job]); err != nil {
			return 0, err
		}
		return Judge(v.Past, l.replays.Commands(), final, v.Conflicts[job])
	})
}

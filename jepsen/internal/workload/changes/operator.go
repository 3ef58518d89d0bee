package changes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/catalog"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// pause is the mean time between two calls of the operator.
	pause = 600 * time.Millisecond
	// patience bounds a call, and showWithin the look at the job before it.
	patience, showWithin = 8 * time.Second, time.Second
	// rejection is part of the error for a change that can take no way.
	rejection = "needs history that neither its state nor its topics have"
)

// operator changes one job again and again, each step through a random region.
type operator struct {
	stage   *stage.Stage
	shape   shape
	input   *input
	callers []tables.Caller
	random  *rand.Rand

	lineage  catalog.Lineage
	versions []version // that it has asked for, in order
	excluded bool      // it has asked for a switch without some region
	calls    []string  // for people
}

// run also begins a change just before each fault. A copy is so short that a fault would rarely hit one by chance.
func (o *operator) run(ctx context.Context) {
	begin := time.Now()
	for {
		wait, beforeFault := time.Duration(o.random.Int64N(int64(2*pause))), false
		lead := time.Duration(o.random.Int64N(int64(20*time.Millisecond) << o.random.IntN(5)))
		for _, step := range o.stage.Schedule.Steps {
			if until := step.At - lead - time.Since(begin); until > pause/2 && until < wait+pause {
				wait, beforeFault = until, true
				break
			}
		}
		if !clock.Sleep(ctx, wait) {
			return
		}
		_ = o.step(ctx, beforeFault) // it is among the calls, and faults excuse it
	}
}

// step does what comes next for the job as one region has it. Now and then it makes a second change before the first has switched.
func (o *operator) step(ctx context.Context, mustChange bool) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c := o.callers[o.random.IntN(len(o.callers))]
	look, cancelLook := context.WithTimeout(ctx, showWithin)
	defer cancelLook()
	job, serving, err := o.show(look, c.Client, o.shape.job())
	if err != nil {
		return err
	}
	mayChange := len(o.versions) < maxVersions-1 // the last one is for finish
	in := &watershedv1.SwitchRequest{Without: o.without(c)}
	switch replay := replayOf(job); {
	case mayChange && mustChange:
	case replay != "" && o.random.IntN(6) > 0:
		in.To = replay
		return o.switchJob(ctx, c, in)
	case serving.number > 1 && o.random.IntN(5) == 0:
		in.Undo = true
		return o.switchJob(ctx, c, in)
	case !mayChange:
		return nil
	case o.shape == table && o.random.IntN(4) == 0:
		o.input.snapshot()
		o.note(c, "snapshot", "written", nil)
		return nil
	}
	e := []edit{dropColumn, addColumn, keepState}[o.random.IntN(3)]
	return o.change(ctx, c, o.newVersion(serving, e), in)
}

func (o *operator) newVersion(serving version, e edit) version {
	v := serving.next(len(o.versions)+1, e)
	o.versions = append(o.versions, v)
	return v
}

// without returns the regions that are down, and now and then one that may be well.
func (o *operator) without(c tables.Caller) []string {
	return cluster.Names(lists.Filter(o.stage.Cluster.DataRegions(), func(r *cluster.Region) bool {
		return r.Name != c.Place && (!slices.ContainsFunc(r.Nodes, (*cluster.Node).Runs) || o.random.IntN(10) == 0)
	}))
}

// show returns a job or one of its generations, with its version.
func (o *operator) show(ctx context.Context, c *client.Client, name string) (*watershedv1.Job, version, error) {
	shown, err := c.ShowJobBriefly(ctx, name)
	if err != nil {
		return nil, version{}, err
	}
	var number int
	if _, err := fmt.Sscanf(shown.GetJob().GetSql(), header, &number); err != nil || number < 1 || number > len(o.versions) {
		return nil, version{}, fmt.Errorf("the file %.40q is no version of the job", shown.GetJob().GetSql())
	}
	return shown.GetJob(), o.versions[number-1], nil
}

// replayOf returns the name of the generation that nobody has switched to yet, or "".
func replayOf(job *watershedv1.Job) string {
	g, _ := lists.Find(job.GetLineage().GetGenerations(), func(g *watershedv1.Generation) bool { return g.GetState() == "replaying" })
	return g.GetName()
}

// change begins a generation as `job apply --replace --abandon` does.
func (o *operator) change(ctx context.Context, c tables.Caller, v version, then *watershedv1.SwitchRequest) error {
	out, err := o.lineage.Replay(ctx, o.stage, c.Client, &watershedv1.ReplayRequest{FileName: o.shape.job() + ".sql", File: o.shape.file(v),
		IfChanged: true, Abandon: true, KeepState: v.edit == keepState, ThenSwitch: then})
	way := strings.Join(lists.Map(out.GetInputs(), (*watershedv1.InputWay).GetWay), ", ")
	if err != nil && strings.Contains(err.Error(), rejection) {
		way = "reject"
	}
	o.note(c, fmt.Sprintf("change to %v without %v", v, then.GetWithout()), fmt.Sprintf("way %q %s", way, out.GetGeneration()), err)
	if (way == "continue" && v.edit != keepState) || (way == "reject" && (v.edit == keepState || o.shape == stateless)) {
		o.stage.Verdicts.Violated(verdict.Switches, "a change of "+o.shape.job()+" takes the wrong way", o.calls[len(o.calls)-1])
	}
	return err
}

func (o *operator) switchJob(ctx context.Context, c tables.Caller, in *watershedv1.SwitchRequest) error {
	in.Name = o.shape.job()
	if o.random.IntN(2) == 0 {
		in.KeepMs = new(o.random.Int64N(2000))
	}
	o.excluded = o.excluded || len(in.Without) > 0
	out, err := o.lineage.Switch(ctx, o.stage, c.Client, in)
	o.note(c, fmt.Sprint("switch ", in), fmt.Sprintf("changed %t, by offset %t", out.GetChanged(), out.GetByOffset()), err)
	return err
}

// finish is tried until it returns nil, once the faults have ended. A change that they have interrupted must then succeed, unless it needs
// the history. A job that still has its first version is changed now.
func (o *operator) finish(ctx context.Context) error {
	c := o.callers[0]
	job, serving, err := o.show(ctx, c.Client, o.shape.job())
	if err != nil {
		return err
	}
	if replay := replayOf(job); replay != "" {
		_, v, err := o.show(ctx, c.Client, replay)
		if err != nil {
			return err
		}
		if v.edit != addColumn || o.shape == stateless {
			return o.switchJob(ctx, c, &watershedv1.SwitchRequest{To: replay})
		}
	}
	if serving.number > 1 {
		return nil
	}
	if len(o.versions) < maxVersions {
		o.newVersion(serving, keepState)
	}
	return errors.Join(o.change(ctx, c, o.versions[len(o.versions)-1], &watershedv1.SwitchRequest{}), errors.New("it has its first version"))
}

func (o *operator) note(c tables.Caller, call, answer string, err error) {
	if err != nil {
		answer += ": " + strings.Join(strings.Fields(err.Error()), " ")
	}
	o.calls = append(o.calls, fmt.Sprintf("%.3f s (%s) in %s: %s: %s", o.stage.Journal.Now().Seconds(), time.Now().Format("15:04:05.000"), c.Place, call, answer))
}

package lifecycle

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// copying is a pipe that copies an input's topic.
type copying struct {
	plan.Input
	scope plan.Scope
}

func (c copying) pipe() (name string, file []byte) {
	name, file = job.CopyingPipe(&c.Input)
	return name, append(file, scopeLines(c.scope)...)
}

// copiesToStart returns the pipes for the copies that a job reads, and that nothing writes yet in all its regions. It fails if a pipe
// writes anything else there. before will be applied first.
func (m *Manager) copiesToStart(j *plan.Plan, before ...*plan.Plan) (list []copying, err error) {
	live := lists.Map(m.o.Router.State(0).Generations(), func(g *shard.Generation) *plan.Plan { return g.Plan })
	pipes := slices.Concat(before, live)
	for _, in := range j.Sources() {
		if in.CopyOf == "" || slices.ContainsFunc(list, func(other copying) bool { return other.Topic == in.Topic }) {
			continue
		}
		i := slices.IndexFunc(pipes, func(p *plan.Plan) bool { return p.Forwards() == in.Topic })
		if i < 0 {
			list = append(list, copying{in, j.Scope})
		} else if p := pipes[i]; !p.Needs().Verbatim || p.Sources()[0].Topic != in.CopyOf {
			return nil, fmt.Errorf("topic %s can't be the copy of topic %s: the topic-to-topic job %s already writes other records to %[1]s. Name another topic for the copy", in.Topic, in.CopyOf, p.Name)
		} else if !p.Scope.Covers(j.Scope) {
			_, unedited := copying{in, p.Scope}.pipe()
			if !bytes.Equal(p.File, unedited) {
				return nil, fmt.Errorf("job %[4]s needs the copy of topic %[2]s in every region where the job runs, but the topic-to-topic job %[1]s copies the topic only in %[3]s: first add the missing regions to %[1]s", p.Name, in.CopyOf, p.Scope.Where(), j.Name)
			}
			list = append(list, copying{in, p.Scope.Widened(j.Scope)})
		}
	}
	return list, nil
}

// withCopies appends to some plans a job's, and those of the pipes that startCopies will apply for it.
func (m *Manager) withCopies(before []*plan.Plan, j *plan.Plan) []*plan.Plan {
	inputs, _ := m.copiesToStart(j, before...) // the job's own check reports it
	for _, in := range inputs {
		if p, err := job.LoadPipe(in.pipe()); err == nil {
			before = append(before, p)
		}
	}
	return append(before, j)
}

// startCopies applies the pipes that write the copies which a job reads.
func (m *Manager) startCopies(ctx context.Context, j *plan.Plan) (notes []string, err error) {
	inputs, err := m.copiesToStart(j)
	if err != nil {
		return nil, err
	}
	for i := range inputs {
		name, file := inputs[i].pipe()
		if _, err := (Call{Manager: m, Pipes: true}).Apply(m.o.Guard.Checked(ctx), name, file); err != nil {
			return notes, m.copyRefused(inputs[i], err)
		}
		notes = append(notes, inputs[i].note())
	}
	return notes, nil
}

// note tells the user that the pipe is applied.
func (c copying) note() string {
	name, _ := c.pipe()
	return fmt.Sprintf("pipe %s now copies topic %s to %s, and stays when the job is deleted", name, c.CopyOf, c.Topic)
}

func (m *Manager) copyRefused(c copying, err error) error {
	return m.reworded("the pipe that copies topic "+c.CopyOf+" can't be applied: ", err, "")
}

// lacksCopies words an error of startCopies for a job that stays applied.
func (m *Manager) lacksCopies(j *plan.Plan, err error) error {
	return m.reworded("job "+j.Name+" is applied, but ", err, "; apply the job again")
}

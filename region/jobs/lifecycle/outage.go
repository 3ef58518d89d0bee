package lifecycle

import (
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/wan/absence"
)

// WaitingSinks returns the sinks that would wait for a lost region, although nobody has chosen that, and the setting that lets them go on.
func (m *Manager) WaitingSinks(j *plan.Plan) (names, advice string) {
	choice := absence.ChoiceOf(j, m.o.Router.State(0).Catalog().Defaults())
	if choice.Partial || j.SaysUnreachable() || len(m.o.Workflows.Holders()) < 2 || j.Scope.Regional {
		return "", ""
	}
	return absence.Names(absence.Stoppable(j)), outageAdvice(j)
}

// outageAdvice says how a job chooses between partial rows and waiting, in the language that it is written in.
func outageAdvice(j *plan.Plan) string {
	const away = "; during an outage, `watershed region away REGION` unblocks the sinks"
	either := j.SourceMap().Either
	partial := either("emit.unreachable to {partial: 400ms}", "emit.unreachable.partial = '400ms' on the view")
	wait := either("to `wait`", "emit.unreachable = 'wait'") + " to keep waiting"
	switch {
	case absence.Folds(j): // SQL has no folds
		return "set emit.unreachable to wait, or to {partial: 30s} if the fold may get that region's events late"
	case j.Emit.Waits: // the deployment's default does not hold for appended rows
		return "set " + partial + " if appended rows may lack that region's events, or " + wait + away
	}
	return "set " + partial + " to emit partial rows, or " + wait +
		"; `watershed job defaults --unreachable " + absence.Advised + "` sets the default for all jobs" + away
}

// waitWarnings says what it means that a job waits for all regions, unless somebody has chosen that.
func (m *Manager) waitWarnings(j *plan.Plan) []string {
	names, advice := m.WaitingSinks(j)
	if names == "" {
		return nil
	}
	return []string{"its sinks get no new rows while any region or its log is down (" + names + "): " + advice}
}

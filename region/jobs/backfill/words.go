package backfill

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/plan"
)

// Reason says why an input goes its way, and what follows from that.
func (in Input) Reason() string {
	var parts []string
	switch {
	case in.Way == Copy && in.Fit == inherit.Identical:
		parts = []string{"its state is unchanged", in.Caveat}
	case in.Way == Copy:
		parts = []string{"its new state follows from the stored state", in.Caveat}
	case in.Way == Continue:
		parts = []string{"the stored state carries on" + in.fromNowOn(), in.discarded(), in.Caveat}
	case in.loss.what == "" && in.loss.unchecked:
		parts = []string{in.whyNoCopy(), "the topic still has every row that the old filter passes, but may have lost others: before you widen the filter, write all rows again"}
	case in.loss.what == "" && in.Source.Table && in.From != plan.NoInput && len(in.loss.starts) > 0:
		parts = []string{in.whyNoCopy(), "the topic still has every row"}
	case in.Way == Replay && in.loss.sufficiency == Enough:
		parts = []string{in.whyNoCopy()}
	default:
		parts = []string{in.whyNoCopy(), in.loss.what}
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "; ")
}

func (in Input) whyNoCopy() string {
	switch {
	case in.Fit == inherit.None:
		return in.Why
	case in.Fit == inherit.Partial:
		return "the stored state is not enough for " + in.added()
	case in.Caveat != "":
		return "in a copy, " + in.Caveat
	}
	return "it is read again together with the job's other topics"
}

func (in Input) added() string {
	var names []string
	for _, a := range in.Additions {
		if !slices.Contains(names, a.What) {
			names = append(names, a.What)
		}
	}
	return strings.Join(names, ", ")
}

func (in Input) fromNowOn() string {
	if len(in.Additions) == 0 {
		return ""
	}
	return ", and only later records count for " + in.added()
}

func (in Input) discarded() string {
	if len(in.Dropped) == 0 {
		return ""
	}
	return "the history of " + strings.Join(in.Dropped, ", ") + " is discarded"
}

// Refusal returns why a change is rejected, with the user's choices, or "" if it is not.
func (c Change) Refusal(inputs []Input) string {
	rejected := lists.Filter(inputs, func(in Input) bool { return in.Way == Reject })
	if len(rejected) == 0 {
		return ""
	}
	sentences := []string{fmt.Sprintf("the new query of job %s needs history that neither its state nor its topics have", c.Job.Name)}
	for _, in := range inputs {
		sentences = append(sentences, fmt.Sprintf("For topic %s: %s (%s)", in.Source.Topic, in.Way, in.Reason()))
	}
	return strings.Join(sentences, ". ") + ". You can " + strings.Join(c.choices(rejected), ". Or ")
}

func (c Change) choices(rejected []Input) (all []string) {
	offer := func(choice string, args ...any) {
		if choice = fmt.Sprintf(choice, args...); !slices.Contains(all, choice) {
			all = append(all, choice)
		}
	}
	if lists.All(rejected, func(in Input) bool { return in.Fit != inherit.None || in.From == plan.NoInput }) {
		effects := lists.Filter(lists.Map(rejected, Input.discarded), func(effect string) bool { return effect != "" })
		offer("%s", strings.Join(append([]string{"add --keep-state: the stored state carries on, and what is new counts only from now on"}, effects...), "; "))
	}
	for _, in := range rejected {
		switch {
		case in.loss.region != "":
			offer("add --drop-history %s, which discards the history of that region", in.loss.region)
		case in.Source.Halts && in.From == plan.NoInput:
			offer("write every row to topic %s again, as a Debezium snapshot does. Then, or to do without those rows, add --accept-missing-history", in.Source.Topic)
		case in.Source.Table:
			offer("write every row to topic %s again, as a Debezium snapshot does, and then repeat this command", in.Source.Topic)
		case !isGlobal(c.Job) && !isGlobal(c.Serving.Plan):
			offer("add --at earliest: the change then takes effect with the first window of which Kafka has every record")
		}
	}
	offer("apply the file under another name: that job starts without the history that the topics have lost")
	return all
}

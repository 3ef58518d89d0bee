package worker

import (
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/plan"
)

// meterKey returns the key of the stage that reads an input.
func (f *feeder) meterKey(input int) meter.Key {
	key := meter.Key{Generation: f.id}
	if stage, _ := f.job.ReaderOf(input); stage != nil {
		key.Stage = stage.Number
	}
	return key
}

// inputMeters measures a task for each input of its job.
type inputMeters []*meter.Task

func (f *feeder) newInputMeters() inputMeters {
	all := make(inputMeters, len(f.job.Sources()))
	for input := range all {
		all[input] = f.w.config.Meter.Task(f.meterKey(input))
	}
	return all
}

// setBlocked says whether reading waits for the shards, which holds up all inputs alike.
func (all inputMeters) setBlocked(blocked bool) {
	for _, m := range all {
		m.SetBlocked(blocked)
	}
}

func (all inputMeters) close() {
	for _, m := range all {
		m.Close()
	}
}

// preparation returns the kind of work that prepares the records of an input, whose function may be nil.
func preparation(function *plan.Process) meter.State {
	if function != nil {
		return meter.Function
	}
	return meter.Read
}

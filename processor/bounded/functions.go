package bounded

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/sheet"
)

// ErrNoFunctions is returned for a job with process where Config.Functions is missing.
var ErrNoFunctions = errors.New("the job calls a user-defined function (UDF), but no program was given to run that function")

func checkFunctions(cfg *Config) error {
	for _, in := range cfg.Job.Sources() {
		if in.Process != nil && cfg.Functions == nil {
			return fmt.Errorf("%w: %s, for the records of %s", ErrNoFunctions, in.Process.Call(), in.Topic)
		}
	}
	return nil
}

// evaluate looks at the chunk's records for one reader, and asks the function of its source.
func (l *chunk) evaluate(ctx context.Context, functions processor.Functions, t *partitionFolder, reader int, s *evaluator.PreEvaluator) error {
	if err := t.lookUp(ctx, &t.run.sources[t.part.sources[reader].Input], l.records); err != nil {
		return err
	}
	evaluated := &l.evaluated[reader]
	s.Evaluate(l.records, evaluated)
	asked := evaluated.Asked()
	if asked == nil {
		return nil
	}
	process := t.run.sources[t.part.sources[reader].Input].Process
	answer, err := functions.Call(ctx, process, asked)
	if err != nil {
		if fault, ok := errors.AsType[*sheet.Fault](err); ok {
			place := LeftOut{File: t.part.File}
			if i := evaluated.Record(fault.Record); i < len(l.lines) {
				place.Line, place.LastLine = l.lines[i].First, l.lines[i].Last
			}
			return fmt.Errorf("%s: %w", place.Place(), err)
		}
		return fmt.Errorf("%s: %w", t.part.File, err)
	}
	s.Answer(evaluated, answer)
	return nil
}

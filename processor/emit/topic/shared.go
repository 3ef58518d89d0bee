package topic

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
)

// Fit implements emit.Fitter. JSON takes any row, and a schema must be one that the registry would take next.
func (k *Opener) Fit(ctx context.Context, spec emit.Spec) error {
	for _, s := range spec.Sinks {
		sink := s.(sinks.KafkaSink)
		if sink.Flat != nil {
			if err := k.fitFlat(ctx, spec, sink); err != nil {
				return err
			}
			continue
		}
		if !sink.HasSchema() {
			continue
		}
		for _, other := range spec.Others() {
			if err := keepsNumbers(spec.Stage, other, sink); err != nil {
				return err
			}
		}
		rows, err := k.rowsOf(spec.Stage, sink)
		if err == nil {
			err = k.Registry.CheckCompatible(ctx, subjectOf(sink), rows.Schema)
		}
		if err != nil {
			return misfitIfIncompatible(err)
		}
	}
	return nil
}

// keepsNumbers fails if two generations give one number of a Protobuf field to different columns. A registry allows that where the
// types agree, and a consumer that was compiled with one schema would then take one column for the other.
func keepsNumbers(stage, other *plan.Stage, sink sinks.KafkaSink) error {
	same := func(s sinks.Sink) bool {
		return s.Target() == sink.Topic && s.(sinks.KafkaSink).Format == recordformat.Protobuf
	}
	if !same(sink) || !slices.ContainsFunc(other.Plan.Emit.SinksOf(sinks.KafkaKind), same) {
		return nil
	}
	for _, both := range [][2][]plan.RowColumn{{stage.KeyColumns(), other.KeyColumns()}, {stage.ValueColumns(), other.ValueColumns()}} {
		for i := range min(len(both[0]), len(both[1])) {
			if now, was := both[0][i], both[1][i]; now != was {
				return fmt.Errorf("%w: in topic %s, the job's column %s %s would take the Protobuf field number of the existing column %s %s. "+
					"Field numbers follow the order of the job's columns: add and remove columns only at the end, or name another topic", emit.ErrShape, sink.Topic, now.Name, now.Type, was.Name, was.Type)
			}
		}
	}
	return nil
}

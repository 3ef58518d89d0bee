package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/plan"
)

// schemas is what a caller needs to look up the schemas that an input's records name.
type schemas struct {
	catalog processor.Catalog // nil: none is configured
	origin  crdt.RegionID
	topic   string
	keys    bool // the records' keys name schemas too
}

// schemasOf returns nil for an input whose records name no schemas.
func schemasOf(in *plan.Input, origin crdt.RegionID, catalogs processor.Catalogs) *schemas {
	if !in.NeedsRegistry() {
		return nil
	}
	return &schemas{catalogs.Of(origin), origin, in.Topic, in.ReadsKeySchemas()}
}

func layoutOf(deployment string, j *plan.Plan, s crdt.Source, catalogs processor.Catalogs) decode.Layout {
	l := input.DeclaredLayout(&j.Sources()[s.Input])
	l.Deployment = deployment
	l.Writers = catalogs.Of(s.Region)
	return l
}

// lookUp asks the schema registry until it has told every schema of a poll. It fails only when ctx ends.
func (a *caller) lookUp(ctx context.Context, batches []log.Batch) error {
	for _, b := range batches {
		if _, err := a.await(ctx, b, nil); err != nil {
			return err
		}
	}
	return nil
}

// await looks up the schemas of a batch until it has them all, ctx ends, or record i fails with the error final, which may be nil.
func (a *caller) await(ctx context.Context, b log.Batch, final error) (i int, err error) {
	s := a.schemas
	if s == nil {
		return 0, nil
	}
	settled := func() bool {
		i, err = processor.LookUp(ctx, s.catalog, b.Records, s.keys)
		return err == nil || errors.Is(err, final)
	}
	if settled() {
		return i, err
	}
	defer a.waitsForSchema()()
	for backoff := (clock.Backoff{First: firstPause, Last: maxCallPause}); ctx.Err() == nil; {
		why := s.waitOf(b, i, err)
		if was := a.failure.Swap(&why); was == nil || *was != why {
			a.logger.Warn("a schema is lacking; its sources wait", "why", why)
		}
		if backoff.Sleep(ctx) && settled() {
			a.failure.Store(nil)
			return i, err
		}
	}
	return i, ctx.Err()
}

// waitOf says what record i of a batch waits for.
func (s *schemas) waitOf(b log.Batch, i int, err error) string {
	why := fmt.Sprintf("record %s/%d@%d waits for %v", b.Topic, b.Index, b.Records[i].Offset, err)
	if errors.Is(err, processor.ErrNoCatalog) {
		why += fmt.Sprintf(" for the topics of %s (schema_registries in the node's configuration)", s.origin)
	}
	return why
}

// unknownSchema is the error of a partition that is not read until its registry knows an id.
type unknownSchema struct {
	id  int32
	why string
}

func (e *unknownSchema) Error() string { return e.why }

// cutAtUnknown is lookUp for a poll whose partitions must not wait for each other. It ends a partition's records before the first whose
// id the registry lacks, and returns a batch with an unknownSchema for each such partition. The result means nothing once ctx has ended.
func (a *caller) cutAtUnknown(ctx context.Context, batches []log.Batch) (readable, stopped []log.Batch) {
	readable = batches[:0]
	for _, b := range batches {
		if slices.ContainsFunc(stopped, func(earlier log.Batch) bool { return earlier.Partition == b.Partition }) {
			continue
		}
		var stop error
		for { // a key may lack its schema before a value does
			i, err := a.await(ctx, b, schema.ErrUnknownID)
			lack, ok := errors.AsType[*processor.SchemaError](err)
			if !ok {
				break
			}
			stop = &unknownSchema{lack.ID, a.schemas.waitOf(b, i, err)}
			b.Records, b.Next = b.Records[:i], b.Records[i].Offset
		}
		readable = append(readable, b)
		if stop != nil {
			stopped = append(stopped, log.Batch{Partition: b.Partition, Err: stop})
		}
	}
	return readable, stopped
}

// reopenWithSchema reads a source again once the registry knows the id at which it has stopped, or the id is declared invalid.
func (t *task) reopenWithSchema(s *source, lack *unknownSchema) {
	t.logger.Warn("a schema is lacking; its sources wait", "why", lack.why)
	s.lacksSchema = lack.why
	a := t.callers[int(s.ID.Input)]
	t.reopenWhen(s, func(ctx context.Context) bool {
		defer a.waitsForSchema()()
		for backoff := (clock.Backoff{First: firstPause, Last: maxCallPause}); backoff.Sleep(ctx); {
			if a.schemas.catalog.LookUp(ctx, lack.id) == nil {
				return true
			}
		}
		return false
	})
}

// unanswered says why a source waits for its function or its schema registry, or "".
func (t *task) unanswered(s *source) string {
	return cmp.Or(s.lacksSchema, t.callers[int(s.ID.Input)].waits())
}

// waitsForSchema counts the input as waiting until done is called.
func (a *caller) waitsForSchema() (done func()) {
	waiting := a.metrics.schemaWaits.WithLabelValues(a.schemas.topic)
	waiting.Inc()
	return waiting.Dec
}

// suspendForAnswers suspends an input for a batcher.ErrAnswers. It names the schema registry, if the input asks that.
func (f *feeder) suspendForAnswers(input uint16, err error) {
	const other = "its schema registry returns different schemas than when a shard applied the same records: compare schema_registries of all nodes"
	why := err.Error()
	switch in := &f.job.Sources()[input]; {
	case in.Process == nil:
		why = strings.Replace(why, batcher.ErrAnswers.Error(), other, 1)
	case in.NeedsRegistry():
		why += "; or " + other
	}
	f.suspend(input, why)
}

package bounded

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/dump"
	"github.com/watershed-db/watershed/processor/plan"
)

// dumpFile is a file of Avro or Protobuf records.
type dumpFile struct{ *dump.Reader }

// Shape implements File.
func (dumpFile) Shape() *decode.Shape { return nil }

func openDump(name string, e *plan.Encoding) (File, error) {
	r, err := dump.Open(name, e.Format, e.Schema, e.Type)
	if err != nil {
		return nil, openError(name, err)
	}
	return dumpFile{r}, nil
}

// writerOf returns the type of a file's records, if the file specifies it.
func writerOf(f File) *schema.Type {
	if d, ok := f.(dumpFile); ok {
		return d.Writer
	}
	return nil
}

// lookUp fetches the schemas that records name. If that fails, so does the run, since it can't tell what these records
// hold.
func (t *partitionFolder) lookUp(ctx context.Context, in *plan.Input, records []log.Record) error {
	if t.writer != nil || !in.NeedsRegistry() {
		return nil
	}
	if i, err := processor.LookUp(ctx, t.run.cfg.Catalogs.Of(t.part.Region), records, in.ReadsKeySchemas()); err != nil {
		return fmt.Errorf("%s record %d: %w", t.part.File, records[i].Offset+1, err)
	}
	return nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/file"
)

const (
	// produceRecords and produceBytes bound one write.
	produceRecords, produceBytes = 1000, 1 << 20
)

// produceOptions are the flags of `watershed produce`.
type produceOptions struct {
	cluster clusterFlags
	skip    int64
	schemaFlags
}

func newProduce() *cobra.Command {
	var o produceOptions
	cmd := &cobra.Command{
		Use:   "produce [REGION/]TOPIC FILE",
		Short: "Write the lines of a file to a Kafka topic, one record per line",
		Long: "Write the lines of a file to a Kafka topic, one record per line, to each partition in turn. A JSON file may also\n" +
			"be a single array of records, or have records that span several lines. gzip and zstd files are unpacked, - is\n" +
			"standard input, and blank lines are skipped. The topic belongs to a running `watershed dev` (to its first region\n" +
			"unless you name another), or to the cluster that --kafka names.\n\n" +
			"With --schema, each JSON object becomes an Avro or Protobuf record. A file whose name ends in .avro has its own schema.",
		Example: "  watershed produce ride-requests requests.jsonl --data ./rides\n" +
			"  watershed produce orders orders.jsonl --schema order.avsc --schema-registry http://127.0.0.1:8081\n" +
			"  watershed produce orders orders.csv --skip 1 --kafka broker-1:9092",
		Args: exactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.produce(cmd.Context(), args[0], args[1], cmd.ErrOrStderr())
		},
	}
	o.cluster.flags(cmd, "write to")
	cmd.Flags().Int64Var(&o.skip, "skip", 0, "number of records to skip at the beginning, such as the header line of a CSV file")
	o.flagsToWrite(cmd)
	return cmd
}

func (o *produceOptions) produce(ctx context.Context, target, path string, stderr io.Writer) error {
	if o.skip < 0 {
		return usagef("--skip %d: want 0 or more", o.skip)
	}
	topic, at, err := o.cluster.locate(target)
	if err != nil {
		return err
	}
	in, err := o.open(ctx, path, topic)
	if err != nil {
		return err
	}
	defer in.Close()
	logger := hclog.NewNullLogger()
	at.kafka.ClientID = "watershed-produce"
	client, err := at.dial(ctx, logger)
	if err != nil {
		return err
	}
	defer client.Close()
	partitions, err := o.cluster.partitions(ctx, client, topic)
	if err != nil {
		return err
	}
	if partitions == 0 {
		return fmt.Errorf("there is no topic %s on %s: `watershed dev` makes the topics that its jobs name, so apply one that reads it", topic, at)
	}
	out, err := newProducer(ctx, client, topic, logger)
	if err != nil {
		return err
	}
	defer out.Close()
	written, err := o.copyLines(ctx, in, out, topic, partitions)
	if err != nil {
		return fmt.Errorf("%s: %d records are written, and perhaps some of those after them: %w", path, written, err)
	}
	fmt.Fprintf(stderr, "watershed: %d %s written to %s, %d %s\n", written, plural(int(written), "record"), topic,
		partitions, plural(int(partitions), "partition"))
	return nil
}

// copyLines writes all records after the skipped ones, and returns how many the cluster has acknowledged.
func (o *produceOptions) copyLines(ctx context.Context, in inputFile, out producer, topic string, partitions int32) (written int64, err error) {
	var batch []log.Message
	size := 0
	flush := func() error {
		if err := out.Produce(ctx, batch); err != nil {
			return err
		}
		written += int64(len(batch))
		batch, size = batch[:0], 0
		return nil
	}
	for {
		rec, err := in.Next()
		if errors.Is(err, io.EOF) {
			return written, flush()
		}
		if err != nil {
			return written, errors.Join(err, flush())
		}
		if rec.Offset < o.skip {
			continue
		}
		if rec.Oversized {
			return written, errors.Join(fmt.Errorf("line %d is longer than %d bytes", in.Line(), file.DefaultMaxRecord), flush())
		}
		to := int32((rec.Offset - o.skip) % int64(partitions))
		batch = append(batch, log.Message{Topic: topic, Partition: to, Value: append([]byte{}, rec.Value...)})
		if size += len(rec.Value); len(batch) == produceRecords || size >= produceBytes {
			if err := flush(); err != nil {
				return written, err
			}
		}
	}
}

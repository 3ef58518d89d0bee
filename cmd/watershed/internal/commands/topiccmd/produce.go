package topiccmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/regionlog"
	"github.com/watershed-db/watershed/cmd/watershed/internal/schemaflags"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/log/pulsar"
)

const (
	// produceRecords and produceBytes bound one write.
	produceRecords, produceBytes = 1000, 1 << 20
	// recordFrame is more than a batch takes for a record besides its key and value.
	recordFrame = 100
	// produceDial ends the wait for brokers, so that a wrong certificate or login is reported.
	produceDial = time.Minute
)

// produceOptions are the flags of `watershed produce`.
type produceOptions struct {
	cluster clusterFlags
	skip    int64
	key     []string
	schemas schemaflags.Topic
}

// NewProduce returns `watershed produce`.
func NewProduce() *cobra.Command {
	var o produceOptions
	cmd := &cobra.Command{
		Use:   "produce [REGION/]TOPIC FILE",
		Short: "Write the lines of a file to a Kafka topic, one record per line",
		Long: "Write the lines of a file to a Kafka topic, one record per line, to each partition in turn. A JSON file may also be a\n" +
			"single array of records, or have records that span several lines. gzip and zstd files are decompressed, - is standard\n" +
			"input, and blank lines are skipped. The topic belongs to a running `watershed dev` (to its first region unless you\n" +
			"name another), or to the cluster that --kafka or --config names.\n\n" +
			"Records are ordered only within a partition. With --key, each record gets a key such as {\"id\":7}, which determines\n" +
			"its partition. Without it, all go to the first partition if they are Debezium change events, or if a job of that\n" +
			"`watershed dev` reads them as a table.\n\n" +
			"With --schema, each JSON object becomes an Avro or Protobuf record. A file whose name ends in .avro has its own\n" +
			"schema. Keys stay JSON, so a table of upserts needs key_format: json then.",
		Example: "  watershed produce ride-requests requests.jsonl --data ./rides\n" +
			"  watershed produce orders orders.jsonl --schema order.avsc --schema-registry http://127.0.0.1:8081\n" +
			"  watershed produce orders orders.csv --skip 1 --kafka broker-1:9092\n" +
			"  watershed produce orders orders.jsonl --config /etc/watershed/node.yaml",
		Args: cli.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.produce(cmd.Context(), args[0], args[1], cmd.ErrOrStderr())
		},
	}
	o.cluster.flags(cmd, "write to")
	cmd.Flags().Int64Var(&o.skip, "skip", 0, "number of records to skip at the beginning, such as the header line of a CSV file")
	cmd.Flags().StringSliceVar(&o.key, "key", nil, "a `field` of the record key; for Debezium change events, a column of the row; repeatable")
	o.schemas.AddFlagsToWrite(cmd)
	return cmd
}

func (o *produceOptions) produce(ctx context.Context, target, path string, stderr io.Writer) error {
	if o.skip < 0 {
		return cli.Usagef("--skip %d: want 0 or more", o.skip)
	}
	topic, at, err := o.cluster.locate(target)
	if err != nil {
		return err
	}
	in, err := openInput(ctx, &o.schemas, path, topic)
	if err != nil {
		return err
	}
	defer in.Close()
	logger := hclog.NewNullLogger()
	at.Kafka.ClientID = "watershed-produce"
	dialing, cancel := context.WithTimeout(ctx, produceDial)
	defer cancel()
	client, err := at.Dial(dialing, logger)
	if err != nil {
		return err
	}
	defer client.Close()
	partitions, err := o.cluster.partitions(ctx, client, topic)
	if err != nil {
		return err
	}
	if partitions == 0 {
		return fmt.Errorf("there is no topic %s on %s: `watershed dev` creates the topics that its jobs name, so apply a job that reads it", topic, at)
	}
	out, err := regionlog.NewProducer(ctx, client, topic, logger)
	if err != nil {
		return err
	}
	defer out.Close()
	if w, ok := out.(*pulsar.Writer); ok && o.key != nil {
		w.KeepKeysApart()
	}
	to := &spreader{partitions: partitions, key: o.key}
	spreads := partitions > 1 && o.key == nil
	to.table = spreads && o.cluster.readAsTable(ctx, topic)
	written, err := o.copyLines(ctx, in, out, topic, to, writeBytes(ctx, client, topic))
	if err != nil {
		return fmt.Errorf("%s: %d records were written, and possibly some later ones: %w", path, written, err)
	}
	fmt.Fprintf(stderr, "watershed: %d %s written to %s, %d %s\n", written, cli.Plural(int(written), "record"), topic,
		partitions, cli.Plural(int(partitions), "partition"))
	if spreads && to.table {
		fmt.Fprintln(stderr, "watershed: they are changes of a table, so all are in the first partition, in order; --key spreads them")
	}
	return nil
}

// writeBytes returns how much one write may have, since a topic's limit is on a whole batch.
func writeBytes(ctx context.Context, client regionlog.Client, topic string) int {
	settings, _ := client.Settings(ctx, topic) // writing takes fewer rights
	if limit, err := strconv.Atoi(settings["max.message.bytes"]); err == nil {
		return min(limit, produceBytes)
	}
	return produceBytes
}

// copyLines writes all records after the skipped ones, and returns how many the cluster has acknowledged.
func (o *produceOptions) copyLines(ctx context.Context, in inputFile, out regionlog.Producer, topic string, to *spreader, limit int) (written int64, err error) {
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
		m := log.Message{Topic: topic, Value: append([]byte{}, rec.Value...)}
		if to.key != nil && to.table && string(m.Value) == "null" {
			continue // a tombstone as consumers print it: it names no row, and follows a delete that does
		}
		if err := to.place(&m, func() []byte { return jsonOf(ctx, in, m.Value) }); err != nil {
			return written, errors.Join(fmt.Errorf("line %d: %w", in.Line(), err), flush())
		}
		adds := len(m.Key) + len(m.Value) + recordFrame
		if size+adds > limit {
			if err := flush(); err != nil {
				return written, err
			}
		}
		batch = append(batch, m)
		size += adds
		if len(batch) == produceRecords {
			if err := flush(); err != nil {
				return written, err
			}
		}
	}
}

package topiccmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/consume"
	"github.com/watershed-db/watershed/cmd/watershed/internal/regionlog"
	"github.com/watershed-db/watershed/cmd/watershed/internal/schemaflags"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/output"
)

// consumeOptions are the flags of `watershed consume`.
type consumeOptions struct {
	cluster clusterFlags
	schemas schemaflags.Topic
	from    string
	follow  bool
	timeout time.Duration
	consume.Selection
	cli.OutputFlags
}

// NewConsume returns `watershed consume`.
func NewConsume() *cobra.Command {
	var o consumeOptions
	cmd := &cobra.Command{
		Use:   "consume [REGION/]TOPIC",
		Short: "Print the committed records of a Kafka topic",
		Long: "Print the committed records of a Kafka topic, up to its current end. The records of each partition are in order. The\n" +
			"topic belongs to a running `watershed dev` (to its first region unless you name another), or to the cluster that\n" +
			"--kafka or --config names. The command joins no consumer group, and changes nothing.\n\n" +
			"A JSON object or array is printed unchanged, any other text as a string, and other bytes as {\"base64\": \"...\"}.\n" +
			"Avro and Protobuf become JSON with --schema-registry, or with --schema if they have no header. With --offsets, --keys,\n" +
			"--headers or --tombstones, each record is an object, with its value under \"value\".",
		Example: "  watershed consume payments-scored --data ./pay --follow\n" +
			"  watershed consume eu-west/surge --data ./rides --keys --headers | jq .headers.epoch\n" +
			"  watershed consume orders --kafka broker-1:9092 --schema-registry http://127.0.0.1:8081 --limit 10",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(cmd *cobra.Command, args []string) error { return o.consume(cmd, args[0]) },
	}
	o.cluster.flags(cmd, "read from")
	f := cmd.Flags()
	f.StringVar(&o.from, "from", "start", "where to begin: start, or end, which needs --follow")
	f.BoolVar(&o.follow, "follow", false, "wait for more records, until Ctrl-C or --limit")
	f.Int64Var(&o.Limit, "limit", 0, "stop after this many records (default all)")
	f.BoolVar(&o.Offsets, "offsets", false, "also print each record's partition, offset and timestamp")
	f.BoolVar(&o.Keys, "keys", false, "also print each record's key")
	f.BoolVar(&o.Headers, "headers", false, "also print each record's headers")
	f.BoolVar(&o.Tombstones, "tombstones", false, "also print records without a value, and all keys")
	f.DurationVar(&o.timeout, "timeout", 10*time.Second, "how long to wait for brokers that don't respond")
	o.schemas.AddFlagsToRead(cmd)
	o.OutputFlags.AddFlags(cmd)
	return cmd
}

func (o *consumeOptions) check() error {
	switch {
	case o.from != "start" && o.from != "end":
		return cli.Usagef("--from %q: want start or end", o.from)
	case o.from == "end" && !o.follow:
		return cli.Usagef("--from end needs --follow: without it, there are no records to print")
	case o.Limit < 0:
		return cli.Usagef("--limit %d: want 1 or more", o.Limit)
	case o.timeout <= 0:
		return cli.Usagef("--timeout %s: want more than 0", o.timeout)
	}
	return nil
}

func (o *consumeOptions) consume(cmd *cobra.Command, target string) error {
	ctx := cmd.Context()
	format, err := o.Format(cmd)
	if err = errors.Join(err, o.check()); err != nil {
		return err
	}
	topic, at, err := o.cluster.locate(target)
	if err != nil {
		return err
	}
	decoder, _, err := o.schemas.Decoder()
	if err != nil {
		return err
	}
	if decoder.Registry != nil {
		defer decoder.Registry.Close()
	}
	client, err := o.dial(ctx, topic, at)
	if err != nil {
		return err
	}
	defer client.Close()
	say := func(text string) { cli.Warn(cmd, topic, []string{text}) }
	printer := consume.NewPrinter(cmd.OutOrStdout(), format, o.Selection, decoder, say)
	reader := consume.Reader{Cluster: client, Topic: topic, FromEnd: o.from == "end", Follow: o.follow, Timeout: o.timeout, Recheck: 5 * time.Second, Warn: say}
	err = reader.Read(ctx, func(b log.Batch) (bool, error) { return printer.Print(ctx, b) })
	if o.follow && ctx.Err() != nil {
		err = nil // that is how following ends
	}
	if err == nil && !o.follow && format == output.Table && printer.Printed() == 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "watershed: %s has no records to print; --follow waits for them\n", topic)
	}
	return errors.Join(err, printer.Close())
}

// dial connects to the cluster, which must have the topic.
func (o *consumeOptions) dial(ctx context.Context, topic string, at regionlog.Log) (regionlog.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	at.Kafka.ClientID = "watershed-consume"
	client, err := at.Dial(ctx, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	n, err := o.cluster.partitions(ctx, client, topic)
	if err == nil && n == 0 {
		err = fmt.Errorf("there is no topic %s on %s", topic, at)
	}
	if err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

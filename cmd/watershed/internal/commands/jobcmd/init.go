package jobcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/consume"
	"github.com/watershed-db/watershed/cmd/watershed/internal/draft"
	"github.com/watershed-db/watershed/cmd/watershed/internal/schemaflags"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor/dump"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// initOptions are the flags of `watershed job init`.
type initOptions struct {
	path    string // of the job file
	text    draft.Text
	job     draft.Options
	schemas schemaflags.Topic
}

func newJobInit() *cobra.Command {
	var o initOptions
	cmd := &cobra.Command{
		Use:   "init FILE",
		Short: "Generate a job file from a sample of records",
		Long: "Generate a job file from a file of records, in any format that `watershed run` reads: JSON, CSV, Avro or Protobuf,\n" +
			"optionally compressed with gzip or zstd; - is standard input. The command reads at most the first 10,000 records or 16\n" +
			"MiB. It finds the time field with its unit or layout, and proposes a key, aggregates, a window and out_of_orderness.\n" +
			"If the sample is ambiguous, it names the flag that resolves the ambiguity. It never overwrites a file.\n\n" +
			"Amounts of money are summed as exact decimals. Debezium change events become a table, whose primary key is id unless\n" +
			"--key names it.",
		Example: "  watershed job init orders.jsonl\n" +
			"  watershed job init rides.csv.gz --time pickup --time-zone America/New_York --key borough --job -\n" +
			"  watershed consume orders --kafka broker-1:9092 --limit 10000 | watershed job init - --topic orders",
		Args: cli.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return o.init(cmd, args[0]) },
	}
	f := cmd.Flags()
	f.StringVar(&o.path, "job", "", "the job file to write, which also names the job; - is standard output (default TOPIC.yaml)")
	f.BoolVar(&o.job.SQL, "sql", false, "write SQL instead of YAML, by default to TOPIC.sql; a --job that ends in .sql implies it")
	f.StringVar(&o.job.Topic, "topic", "", "the topic that the job reads (default the sample's name)")
	f.StringVar(&o.text.Format, "format", "", "json, csv, avro or protobuf (default detected)")
	f.StringVar(&o.job.Time, "time", "", "the field with the event time (default the only one that has times)")
	f.StringVar(&o.job.Unit, "time-unit", "", "the times are numbers of s, ms, us or ns since 1970 (default the unit that gives 1990 to 2100)")
	f.StringVar(&o.job.Layout, "time-layout", "", "how the records would write 2 January 2006, 15:04:05, such as \"02.01.2006 15:04\" (default detected)")
	f.StringVar(&o.job.Zone, "time-zone", "", "the zone of times without an offset, such as Europe/Zurich (default UTC)")
	f.StringArrayVar(&o.job.Key, "key", nil, "a key field; repeatable (default a field whose values repeat)")
	f.StringVar(&o.text.Decimal, "csv-decimal", "", "the decimal character of CSV: . or , (default detected)")
	f.StringVar(&o.text.Encoding, "csv-encoding", "", "the encoding of CSV, such as windows-1252 (default UTF-8)")
	o.schemas.AddFlagsToRead(cmd)
	return cmd
}

func (o *initOptions) init(cmd *cobra.Command, sample string) error {
	if !slices.Contains([]string{"", "json", "csv", "avro", "protobuf"}, o.text.Format) {
		return cli.Usagef("--format %q: want json, csv, avro or protobuf", o.text.Format)
	}
	if err := o.settleNames(sample); err != nil {
		return err
	}
	s, err := interruptible(cmd.Context(), func() (*draft.Sample, error) { return o.read(cmd.Context(), sample) })
	if err != nil {
		return err
	}
	j, err := s.Draft(o.job)
	if err != nil {
		return fmt.Errorf("%s: %w", o.text.Name, err)
	}
	f, err := sqljob.Open(o.defaultPath(), j.Text, dump.SchemaFilesBeside(o.path))
	if err == nil {
		_, err = f.Plan()
	}
	if err != nil {
		return fmt.Errorf("the job generated from the sample would not be valid: %w", err)
	}
	if o.path == "-" {
		_, err = cmd.OutOrStdout().Write(j.Text)
	} else {
		err = writeNew(o.path, j.Text)
	}
	if err != nil {
		return err
	}
	cli.Warn(cmd, o.text.Name, j.Notes)
	if o.path != "-" {
		fmt.Fprintf(cmd.ErrOrStderr(), "watershed: wrote %s; try it:\n  %s\n", output.Printable(o.path), output.Printable(o.runCommand(sample)))
	}
	return nil
}

// settleNames gives a value to each name that no flag has.
func (o *initOptions) settleNames(sample string) (err error) {
	o.text.Name = sample
	if sample == file.Stdin {
		o.text.Name = "standard input"
	}
	o.job.Topic = cmp.Or(o.job.Topic, draft.Name(filepath.Base(sample)))
	o.job.Name = draft.Name(strings.ReplaceAll(o.job.Topic, ".", "-"))
	switch isSQL := strings.EqualFold(filepath.Ext(o.path), ".sql"); {
	case o.path == "":
		o.path = o.defaultPath()
	case o.path == "-":
	case o.job.SQL && !isSQL:
		return cli.Usagef("--job %s: with --sql, the name must end in .sql", o.path)
	default:
		o.job.Name, o.job.SQL = draft.Name(filepath.Base(o.path)), isSQL
	}
	if o.schemas.Schema == "" {
		return nil
	}
	o.job.Message, o.job.Framed = o.schemas.Message, len(o.schemas.Registry.URLs) > 0
	folder, errFolder := filepath.Abs(filepath.Dir(o.path))
	schemaFile, errSchema := filepath.Abs(o.schemas.Schema)
	o.job.Schema, err = filepath.Rel(folder, schemaFile)
	o.job.Schema = filepath.ToSlash(o.job.Schema)
	return errors.Join(errFolder, errSchema, err)
}

// defaultPath returns a name for the job's file, whose extension tells its language.
func (o *initOptions) defaultPath() string {
	if o.job.SQL {
		return o.job.Name + ".sql"
	}
	return o.job.Name + ".yaml"
}

// interruptible returns what f returns. When ctx is done, it does not wait for a blocked read.
func interruptible[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = f()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

func (o *initOptions) read(ctx context.Context, path string) (*draft.Sample, error) {
	if o.text.Format == "avro" || o.text.Format == "protobuf" || o.schemas.Schema+o.schemas.Message != "" || len(o.schemas.Registry.URLs) > 0 {
		return o.readBinary(ctx, path)
	}
	f, err := file.OpenBytes(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, draft.MaxBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", o.text.Name, err)
	}
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && o.text.Format == "" && bytes.HasPrefix(text, []byte("Obj\x01")) {
		return o.readBinary(ctx, path) // an Avro container, which can be read again
	}
	return o.text.Read(text)
}

// readBinary reads a sample of Avro or Protobuf.
func (o *initOptions) readBinary(ctx context.Context, path string) (*draft.Sample, error) {
	d, s, err := o.schemas.Decoder()
	if err != nil {
		return nil, err
	}
	if d.Registry != nil {
		defer d.Registry.Close()
	}
	r, err := dump.Open(path, d.Format, s, d.Type)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if r.Writer != nil {
		d = &consume.Decoder{Format: r.Schema.Format, Type: r.Writer}
	}
	var records [][]byte
	var one [1]log.Record
	size := 0
	for n := 1; ; n++ {
		_, err := r.Read(one[:])
		if end := errors.Is(err, io.EOF); end || n > draft.MaxRecords || size > draft.MaxBytes {
			return o.sampleOf(d.Format, records, !end)
		}
		if err != nil {
			return nil, err
		}
		if one[0].Value == nil {
			continue
		}
		text, err := d.Value(ctx, one[0].Value)
		if err == nil && text == nil {
			err = errors.New("the sample has no schema: give --schema FILE")
		}
		if err != nil {
			return nil, fmt.Errorf("%s record %d: %w", o.text.Name, n, err)
		}
		records, size = append(records, text), size+max(len(text), len(one[0].Value))
	}
}

func (o *initOptions) sampleOf(format schema.Format, records [][]byte, cut bool) (*draft.Sample, error) {
	if o.text.Format != "" && o.text.Format != format.String() {
		return nil, cli.Usagef("--format %s: the schema is %s", o.text.Format, format)
	}
	return draft.OfJSON(format.String(), records, cut)
}

// writeNew writes a file that does not exist yet.
func writeNew(path string, text []byte) error {
	flags := os.O_WRONLY | os.O_CREATE | os.O_EXCL
	f, err := os.OpenFile(path, flags, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists: name another file with --job, or print the job with --job -", path)
	}
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// runCommand returns the command that runs the job over its sample.
func (o *initOptions) runCommand(sample string) string {
	command := fmt.Sprintf("watershed run --job %s --input %s --output table", cli.ShellWord(o.path), cli.ShellWord(o.job.Topic+"="+sample))
	for _, url := range o.schemas.Registry.URLs {
		command += " --schema-registry " + cli.ShellWord(url)
	}
	return command
}

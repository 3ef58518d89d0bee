package schemaflags

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/consume"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/dump"
	"github.com/watershed-db/watershed/processor/job"
)

// Topic holds the flags by which a command writes or reads the Avro or Protobuf of one topic.
type Topic struct {
	Schema, Message string
	Registry        Registry
}

// AddFlagsToWrite adds them to a command that writes records.
func (o *Topic) AddFlagsToWrite(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.Schema, "schema", "", "write each JSON object as a record of this schema: FILE.avsc or FILE.proto")
	cmd.Flags().StringVar(&o.Message, "message", "", "the records' message, where a Protobuf file has several")
	o.Registry.AddFlags(cmd, false)
}

// AddFlagsToRead adds them to a command that reads records.
func (o *Topic) AddFlagsToRead(cmd *cobra.Command) {
	o.AddFlagsToWrite(cmd)
	cmd.Flags().Lookup("schema").Usage = "the schema of records that have no schema id: FILE.avsc or FILE.proto"
	cmd.Flags().Lookup("schema-registry").Usage = "the URL of the schema registry for the schema ids in Avro and Protobuf records"
}

// ErrStrayMessage is the error for flags of which StrayMessage is true.
var ErrStrayMessage = cli.Usagef("--message needs --schema FILE.proto")

// StrayMessage reports whether --message is given without a Protobuf schema.
func (o *Topic) StrayMessage() bool {
	return o.Message != "" && o.schemaFormat() != schema.Protobuf
}

func (o *Topic) schemaFormat() schema.Format {
	if strings.EqualFold(filepath.Ext(o.Schema), ".proto") {
		return schema.Protobuf
	}
	return schema.Avro
}

// Read returns the schema that --schema names, and the type of its records as Schema.Root does.
func (o *Topic) Read() (s *schema.Schema, t *schema.Type, indexes []int, err error) {
	s, err = job.ReadSchema(o.schemaFormat(), filepath.Base(o.Schema), dump.SchemaFilesBeside(o.Schema))
	if err != nil {
		return nil, nil, nil, fmt.Errorf("--schema: %w", err)
	}
	t, indexes, err = s.Root(o.Message)
	if err != nil {
		return nil, nil, nil, cli.Usagef("%v with --message", err)
	}
	return s, t, indexes, nil
}

// Decoder returns the decoder of records, and the schema that --schema names, if any. The caller closes the decoder's registry.
func (o *Topic) Decoder() (d *consume.Decoder, s *schema.Schema, err error) {
	if o.StrayMessage() {
		return nil, nil, ErrStrayMessage
	}
	d = &consume.Decoder{Format: o.schemaFormat()}
	if o.Schema != "" {
		s, d.Type, _, err = o.Read()
		if err != nil {
			return nil, nil, err
		}
	}
	catalogs, err := o.Registry.Catalogs([]string{"any"})
	d.Registry = catalogs["any"]
	return d, s, err
}

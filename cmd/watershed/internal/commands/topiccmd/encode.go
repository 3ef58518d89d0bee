package topiccmd

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/consume"
	"github.com/watershed-db/watershed/cmd/watershed/internal/schemaflags"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor/dump"
)

// inputFile is a file whose records are written to a topic.
type inputFile interface {
	Next() (*log.Record, error)
	Line() int64
	Close() error
}

// encodedFile is a file of Avro or Protobuf records, with the header that each gets.
type encodedFile struct {
	*dump.Reader
	header  []byte
	decoder consume.Decoder
	one     [1]log.Record
}

// Next implements inputFile.
func (e *encodedFile) Next() (*log.Record, error) {
	if _, err := e.Read(e.one[:]); err != nil {
		return nil, err
	}
	e.one[0].Value = append(append([]byte{}, e.header...), e.one[0].Value...)
	return &e.one[0], nil
}

// Line implements inputFile.
func (e *encodedFile) Line() int64 { return e.one[0].Offset + 1 }

// jsonOf returns a file's record as JSON, or nil if it can't be decoded.
func jsonOf(ctx context.Context, in inputFile, record []byte) []byte {
	if e, ok := in.(*encodedFile); ok {
		record, _ = e.decoder.Value(ctx, record[len(e.header):])
	}
	return record
}

// openInput opens the file, and registers its schema where the flags ask for it.
func openInput(ctx context.Context, o *schemaflags.Topic, path, topic string) (inputFile, error) {
	catalogs, err := o.Registry.Catalogs([]string{"any"})
	if err != nil {
		return nil, err
	}
	defer catalogs.Close()
	container := strings.EqualFold(filepath.Ext(path), ".avro")
	switch {
	case container && o.Schema != "":
		return nil, cli.Usagef("--schema can't be used with %s: an Avro file has its own schema", path)
	case o.StrayMessage():
		return nil, schemaflags.ErrStrayMessage
	case o.Schema == "" && !container && len(catalogs) > 0:
		return nil, cli.Usagef("--schema-registry needs --schema, or a file whose name ends in .avro")
	case o.Schema == "" && !container:
		return file.Open(path, file.Options{Format: file.JSON})
	}
	e := new(encodedFile)
	var indexes []int
	if container {
		e.Reader, err = dump.Open(path, schema.Avro, nil, nil)
		if err == nil && e.Schema == nil {
			_ = e.Close() // nothing was written
			err = fmt.Errorf("%s is not an Avro container file", path)
		}
	} else {
		e.Reader, indexes, err = openJSON(o, path)
	}
	if err != nil {
		return nil, err
	}
	e.decoder = consume.Decoder{Format: e.Schema.Format, Type: e.Writer}
	for _, c := range catalogs {
		id, err := c.Register(ctx, topic+"-value", e.Schema)
		if err != nil {
			_ = e.Close() // the first error counts
			return nil, err
		}
		e.header = schema.AppendHeader(nil, e.Schema.Format, id, indexes)
	}
	return e, nil
}

func openJSON(o *schemaflags.Topic, path string) (*dump.Reader, []int, error) {
	s, t, indexes, err := o.Read()
	if err != nil {
		return nil, nil, err
	}
	r, err := dump.OpenJSON(path, s, t)
	return r, indexes, err
}

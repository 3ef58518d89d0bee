package outlet

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// parquetRows returns the rows of a Parquet file as JSON.
func (j Job) parquetRows(body []byte) (rows [][]byte, err error) {
	file, err := parquet.OpenFile(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		return nil, err
	}
	reader := parquet.NewReader(file)
	defer reader.Close()
	read := make([]parquet.Row, file.NumRows())
	n, err := reader.ReadRows(read)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	fields := file.Schema().Fields()
	for _, values := range read[:n] {
		columns := map[string]json.RawMessage{}
		for _, v := range values {
			field := fields[v.Column()]
			if columns[field.Name()], err = json.Marshal(plain(v, field.Type())); err != nil {
				return nil, err
			}
		}
		row, err := j.nest(columns)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// plain returns a value as encoding/json takes it.
func plain(v parquet.Value, t parquet.Type) any {
	if v.IsNull() {
		return nil
	}
	if logical := t.LogicalType(); logical != nil {
		switch logical.Value.(type) {
		case *format.TimestampType:
			return time.UnixMicro(v.Int64()).UTC()
		case *format.JsonType:
			return json.RawMessage(v.ByteArray())
		}
	}
	switch v.Kind() {
	case parquet.Boolean:
		return v.Boolean()
	case parquet.Int64:
		return v.Int64()
	case parquet.Double:
		return v.Double()
	}
	return string(v.ByteArray())
}

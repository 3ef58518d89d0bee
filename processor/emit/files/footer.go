package files

import (
	"encoding/binary"
	"fmt"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// maxBound is the longest value that a footer has as a column's least or greatest one.
const maxBound = 1 << 10

// withoutLongBounds returns a file whose footer lacks the bounds of columns with long ones. The library stores
// them whole, and readers limit the size of a footer. Its SkipPageBounds would drop the column index too, by which readers skip pages.
func withoutLongBounds(file []byte, footer *format.FileMetaData) ([]byte, error) {
	long := false
	for _, group := range footer.RowGroups {
		for i := range group.Columns {
			if s := &group.Columns[i].MetaData.Statistics; max(len(s.MinValue), len(s.MaxValue)) > maxBound {
				s.Min, s.Max, s.MinValue, s.MaxValue = nil, nil, nil, nil
				long = true
			}
		}
	}
	if !long {
		return file, nil
	}
	encoded, err := thrift.Marshal(new(thrift.CompactProtocol), footer)
	if err != nil {
		return nil, fmt.Errorf("encode a Parquet footer: %w", err)
	}
	const magic = "PAR1"
	end := len(file) - len(magic) - 4
	file = append(file[:end-int(binary.LittleEndian.Uint32(file[end:]))], encoded...)
	return append(binary.LittleEndian.AppendUint32(file, uint32(len(encoded))), magic...), nil
}

package dump

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/avro/ocf"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/decode"
)

const (
	containerMagic = "Obj\x01"
	markerSize     = 16
	maxBlock       = 64 << 20
	maxMetadata    = 1000 // entries
)

// container reads Avro's object container file. The library's reader would give values, not the bytes of records.
type container struct {
	in     *bufio.Reader
	writer *schema.Type
	codec  ocf.Codec // nil for none
	marker []byte
	block  []byte // what is left of it
	left   int64  // of its records
}

func (r *Reader) openContainer(in *bufio.Reader) error {
	c := &container{in: in}
	meta, err := c.header()
	if err != nil {
		return fmt.Errorf("its header: %w", unexpectedEOF(err))
	}
	r.Schema, err = schema.Parse(schema.Avro, []schema.File{{Name: "its schema", Text: meta["avro.schema"]}})
	if err != nil {
		return err
	}
	switch name := meta["avro.codec"]; name {
	case "", "null":
	case "deflate":
		c.codec = ocf.DeflateCodec(1)
	case "snappy":
		c.codec = ocf.SnappyCodec()
	case "zstandard":
		c.codec = ocf.MustZstdCodec(nil, nil)
	default:
		return fmt.Errorf("the Avro file has the unsupported codec %.40q: want null, deflate, snappy or zstandard", name)
	}
	c.writer = r.Schema.Types[0]
	r.Writer, r.next = c.writer, c.next
	return nil
}

func (c *container) sized(most uint64) ([]byte, error) {
	size, err := binary.ReadVarint(c.in)
	if err != nil {
		return nil, err
	}
	return appendNext(c.in, nil, uint64(size), most)
}

// header returns the entries of the metadata that say how records are written.
func (c *container) header() (map[string]string, error) {
	_, _ = c.in.Discard(len(containerMagic)) // they were seen
	meta := make(map[string]string)
	for entries := 0; ; {
		count, err := binary.ReadVarint(c.in)
		if count < 0 && err == nil {
			count = -count
			_, err = binary.ReadVarint(c.in)
		}
		if err != nil {
			return nil, err
		}
		if count == 0 {
			c.marker, err = appendNext(c.in, nil, markerSize, markerSize)
			return meta, err
		}
		for ; count != 0; count-- {
			if entries++; entries > maxMetadata {
				return nil, fmt.Errorf("the Avro file's metadata has more than %d entries, which is not supported: the file may be corrupt", maxMetadata)
			}
			key, err := c.sized(schema.MaxBytes)
			if err != nil {
				return nil, err
			}
			value, err := c.sized(schema.MaxBytes)
			if err != nil {
				return nil, err
			}
			if name := string(key); name == "avro.schema" || name == "avro.codec" {
				meta[name] = string(value)
			}
		}
	}
}

func (c *container) next(b []byte) (_ []byte, null bool, err error) {
	for c.left == 0 {
		if len(c.block) > 0 {
			return b, false, errors.New("corrupt Avro file: a block has bytes after its last record")
		}
		if _, err := c.in.Peek(1); err != nil {
			return b, false, err
		}
		if err := c.nextBlock(); err != nil {
			return b, false, unexpectedEOF(err)
		}
	}
	size, err := decode.AvroSize(c.writer, c.block)
	if err != nil {
		return b, false, err
	}
	b, c.block, c.left = append(b, c.block[:size]...), c.block[size:], c.left-1
	return b, false, nil
}

func (c *container) nextBlock() (err error) {
	c.left, err = binary.ReadVarint(c.in)
	if err != nil {
		return err
	}
	c.block, err = c.sized(maxBlock)
	if err != nil {
		return err
	}
	marker, err := appendNext(c.in, nil, markerSize, markerSize)
	if err != nil {
		return err
	}
	if !bytes.Equal(marker, c.marker) {
		return errors.New("corrupt Avro file: a block is not followed by the sync marker")
	}
	if codec, ok := c.codec.(ocf.BoundedDecompressor); ok {
		c.block, err = codec.DecompressBounded(c.block, maxBlock)
		if err != nil {
			return fmt.Errorf("corrupt Avro file: a block can't be decompressed: %s", err.Error())
		}
	}
	if c.left < 0 || c.left > int64(len(c.block)) {
		return fmt.Errorf("corrupt Avro file: a block of %d bytes claims %d records", len(c.block), c.left)
	}
	return nil
}

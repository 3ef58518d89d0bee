package read

import (
	"sync"

	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto" // the codec that codec wraps
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/redact"
)

// encoded is a WatchResponse that is encoded once and sent on any number of streams. Nobody may change it.
type encoded struct {
	// Each is a WatchResponse with one field. Protobuf decodes their concatenation as one message with both.
	rows, shard []byte
	state       *watershedv1.ShardState // what shard encodes

	mu       sync.Mutex
	variants map[redact.Clearance]*encoded
}

func encode(rows []*watershedv1.Row, state *watershedv1.ShardState) (*encoded, error) {
	data, err := proto.Marshal(&watershedv1.WatchResponse{Rows: rows})
	if err != nil {
		return nil, err
	}
	return newEncoded(data, state)
}

// newEncoded takes rows that are already encoded.
func newEncoded(rows []byte, state *watershedv1.ShardState) (*encoded, error) {
	shard, err := proto.Marshal(&watershedv1.WatchResponse{Shard: state})
	return &encoded{rows: rows, shard: shard, state: state}, err
}

// redacted returns the variant for all watchers with one clearance. It shares the rows with e.
func (e *encoded) redacted(c redact.Clearance) (*encoded, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if variant := e.variants[c]; variant != nil {
		return variant, nil
	}
	variant, err := newEncoded(e.rows, redact.Message(c, e.state))
	if err != nil {
		return nil, err
	}
	if e.variants == nil {
		e.variants = map[redact.Clearance]*encoded{}
	}
	e.variants[c] = variant
	return variant, nil
}

// codec is gRPC's own codec, which also accepts encoded messages.
type codec struct{ encoding.CodecV2 }

// Codec returns the codec that a gRPC server needs to serve Watch.
func Codec() encoding.CodecV2 { return codec{encoding.GetCodecV2("proto")} }

// Marshal returns the encoding of v.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if e, ok := v.(*encoded); ok {
		return mem.BufferSlice{mem.SliceBuffer(e.rows), mem.SliceBuffer(e.shard)}, nil
	}
	return c.CodecV2.Marshal(v)
}

// SizeOf returns the bytes of a message that a read sends.
func SizeOf(message any) int {
	switch m := message.(type) {
	case proto.Message:
		return proto.Size(m)
	case *encoded:
		return len(m.rows) + len(m.shard)
	}
	return 0
}

package read

import (
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto" // the codec that codec wraps
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

// encoded is a message that is encoded once and sent on any number of streams. Nobody may change it.
type encoded []byte

// codec is gRPC's own codec, which also accepts encoded messages.
type codec struct{ encoding.CodecV2 }

// Codec returns the codec that a gRPC server needs to serve Watch.
func Codec() encoding.CodecV2 { return codec{encoding.GetCodecV2("proto")} }

// Marshal returns the encoding of v.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if e, ok := v.(encoded); ok {
		return mem.BufferSlice{mem.SliceBuffer(e)}, nil
	}
	return c.CodecV2.Marshal(v)
}

// SizeOf returns the bytes of a message that a read sends.
func SizeOf(message any) int {
	if m, ok := message.(proto.Message); ok {
		return proto.Size(m)
	}
	e, _ := message.(encoded)
	return len(e)
}

package remote

import (
	"errors"
	"slices"
	"unicode/utf8"

	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// The numbers of MapResponse.gives and Column.texts.
const givesField, textsField = 2, 1

// codec is gRPC's codec for protobuf, except that the texts of an answer's column share one allocation. The library makes one
// for each text, and the function's process has nothing to do meanwhile.
type codec struct{ encoding.CodecV2 }

func newCodec() codec { return codec{encoding.GetCodecV2(grpcproto.Name)} }

// Name is empty, so that the content type stays application/grpc.
func (codec) Name() string { return "" }

func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	r, ok := v.(*processorv1.MapResponse)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	b := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer b.Free()
	return decodeResponse(b.ReadOnlyData(), r)
}

// decodeResponse gives the same result as proto.Unmarshal.
func decodeResponse(b []byte, r *processorv1.MapResponse) error {
	r.Reset()
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeField(b)
		if n < 0 {
			return protowire.ParseError(n)
		}
		var err error
		if number == givesField && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			column, _ := protowire.ConsumeBytes(b[tag:])
			r.Gives = append(r.Gives, new(processorv1.Column))
			err = decodeColumn(column, r.Gives[len(r.Gives)-1])
		} else {
			err = proto.UnmarshalOptions{Merge: true}.Unmarshal(b[:n], r)
		}
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// decodeColumn reads the texts that a column begins with, and leaves the rest to the library.
func decodeColumn(b []byte, c *processorv1.Column) error {
	const tag = textsField<<3 | byte(protowire.BytesType)
	count, end := 0, 0
	for ; end < len(b) && b[end] == tag; count++ {
		text, n := protowire.ConsumeBytes(b[end+1:])
		if n < 0 {
			return protowire.ParseError(n)
		}
		if !utf8.Valid(text) {
			return errors.New("a text is not UTF-8")
		}
		end += 1 + n
	}
	all := string(b[:end])
	c.Texts = slices.Grow(c.Texts, count)
	for at := 0; at < end; {
		text, n := protowire.ConsumeBytes(b[at+1:])
		at += 1 + n
		c.Texts = append(c.Texts, all[at-len(text):at])
	}
	return proto.UnmarshalOptions{Merge: true}.Unmarshal(b[end:], c)
}

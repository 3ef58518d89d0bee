package encode

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/watershed-db/watershed/internal/schema"
)

// Unranked returns the part of a written row that has its values, and nothing else that differs between its versions.
// shard is what AppendShard got, or "".
func (r *Rows) Unranked(body []byte, revision uint64, shard string) []byte {
	if shard != "" {
		body = body[:max(len(body)-len(r.AppendShard(nil, shard, nil, false)), 0)]
	}
	if r.Schema.Format == schema.Avro {
		const flags = 2
		return body[:max(len(body)-len(binary.AppendVarint(nil, int64(revision)))-flags, 0)]
	}
	for {
		number, _, size := protowire.ConsumeField(body)
		if size < 0 || number >= firstValue {
			return body
		}
		body = body[size:]
	}
}

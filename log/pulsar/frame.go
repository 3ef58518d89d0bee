package pulsar

import (
	"bytes"

	"google.golang.org/protobuf/encoding/protowire"
)

// frame is what the library leaves out of an entry as the broker has sent it.
type frame struct {
	// keyInBase64 says that the producer's key is bytes. A batch says so of its first message, which is taken for all.
	keyInBase64 bool
	// key and version are set for an entry without a payload, which the library drops. The HTTP API shows no key beyond Latin-1.
	key, version []byte
}

// parseFrame reads what follows a MESSAGE command, and keeps none of it. It returns the zero frame for what the library refuses too.
func parseFrame(b []byte) (f frame) {
	const brokerMagic, checksumMagic, checksumBytes = "\x0e\x02", "\x0e\x01", 4
	const keyField, versionField, base64Field = 6, 16, 17 // of MessageMetadata
	if rest, ok := bytes.CutPrefix(b, []byte(brokerMagic)); ok {
		_, b, _ = cutSized(rest)
	}
	if rest, ok := bytes.CutPrefix(b, []byte(checksumMagic)); ok && len(rest) >= checksumBytes {
		b = rest[checksumBytes:]
	}
	metadata, payload, _ := cutSized(b)
	for len(metadata) > 0 {
		field, _, size := protowire.ConsumeField(metadata)
		if size < 0 {
			return frame{}
		}
		_, _, tag := protowire.ConsumeTag(metadata)
		value := metadata[tag:size]
		switch {
		case field == base64Field:
			f.keyInBase64 = value[0] != 0
		case field == keyField && len(payload) == 0:
			f.key, _ = protowire.ConsumeBytes(bytes.Clone(value))
		case field == versionField && len(payload) == 0:
			f.version, _ = protowire.ConsumeBytes(bytes.Clone(value))
		}
		metadata = metadata[size:]
	}
	return f
}

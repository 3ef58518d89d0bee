package group

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// Every command carries its CRC-32C, big-endian, in its entry's extensions, from the leader that took it through every log to where it
// is applied. So it is applied as it was proposed, or not at all. Entries of older builds that wrote no checksum have no extensions.
const entryChecksum = 4

func appendChecksum(dst, command []byte) []byte {
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(command, codec.Castagnoli))
}

// checkEntry fails with ErrCorrupt if a command is not what was proposed.
func checkEntry(entry *raft.Log) error {
	if len(entry.Extensions) == 0 {
		return nil
	}
	if len(entry.Extensions) != entryChecksum ||
		binary.BigEndian.Uint32(entry.Extensions) != crc32.Checksum(entry.Data, codec.Castagnoli) {
		return fmt.Errorf("%w Raft log entry %d of term %d: its %d bytes do not match its checksum, so this replica stops applying entries until you run `watershed shard rebuild`", ErrCorrupt,
			entry.Index, entry.Term, len(entry.Data))
	}
	return nil
}

package codec

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// An entry, as the log store keeps it and a trunk carries it. Its index is not part of it. Version 1:
//
//	offset  size     what
//	0       1        version
//	1       1        raft.LogType
//	2       8        term, big-endian
//	10      8        time the leader appended it, nanoseconds since 1970, big-endian; 0 for none
//	18      4        length of the extensions, big-endian
//	22      n        extensions
//	22+n    to end   data
const (
	EntryVersion    = 1
	entryHeaderSize = 22
)

// EntrySize returns the bytes that entry takes.
func EntrySize(entry *raft.Log) int {
	return entryHeaderSize + len(entry.Extensions) + len(entry.Data)
}

// PutEntry writes the value of entry into dst, which has EntrySize bytes.
func PutEntry(dst []byte, entry *raft.Log) {
	dst[0], dst[1] = EntryVersion, byte(entry.Type)
	binary.BigEndian.PutUint64(dst[2:], entry.Term)
	var appended int64
	if !entry.AppendedAt.IsZero() {
		appended = entry.AppendedAt.UnixNano()
	}
	binary.BigEndian.PutUint64(dst[10:], uint64(appended))
	binary.BigEndian.PutUint32(dst[18:], uint32(len(entry.Extensions)))
	n := copy(dst[entryHeaderSize:], entry.Extensions)
	copy(dst[entryHeaderSize+n:], entry.Data)
}

// DecodeEntry decodes value into entry, which shares its bytes. The caller sets the index.
func DecodeEntry(value []byte, entry *raft.Log) error {
	if len(value) < entryHeaderSize {
		return fmt.Errorf("%w Raft log entry: %d bytes are too few for its header", ErrCorrupt, len(value))
	}
	if err := CheckVersion("log entry", int(value[0]), EntryVersion); err != nil {
		return err
	}
	extensions := uint64(binary.BigEndian.Uint32(value[18:]))
	rest := value[entryHeaderSize:]
	if extensions > uint64(len(rest)) {
		return fmt.Errorf("%w Raft log entry: it declares %d bytes of extensions, but only %d remain", ErrCorrupt, extensions, len(rest))
	}
	entry.Type = raft.LogType(value[1])
	entry.Term = binary.BigEndian.Uint64(value[2:])
	entry.AppendedAt = time.Time{}
	if appended := int64(binary.BigEndian.Uint64(value[10:])); appended != 0 {
		entry.AppendedAt = time.Unix(0, appended)
	}
	entry.Extensions = nil
	if extensions > 0 {
		entry.Extensions = rest[:extensions:extensions]
	}
	entry.Data = nil
	if data := rest[extensions:]; len(data) > 0 {
		entry.Data = data
	}
	return nil
}

package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// An archive is how a checkpoint travels. Numbers are big-endian, checksums CRC-32C. First its header, which has this
// form in every version:
//
//	offset  size  what
//	0       4     "WSCP"
//	4       1     version
//	5       8     index of the state
//	13      4     number of files
//	17      4     checksum of the above
//
// then each file, in the order of their names, and nothing after the last one:
//
//	0       2     length of the name
//	2       8     size of the contents
//	10      n     name, a slash-separated path
//	10+n    32    SHA-256 of the contents
//	42+n    4     checksum of the above
//
// So it is only a manifest. The contents are sent beforehand; see sender.go.
const (
	archiveMagic      = "WSCP"
	archiveVersion    = 2
	archiveHeader     = 4 + 1 + 8 + 4
	archiveFileHeader = 2 + 8
	archiveChecksum   = 4

	maxArchiveFiles = 1 << 20
	maxArchiveName  = 1 << 10
)

// appendManifest appends the archive of the state at an index.
func appendManifest(dst []byte, index uint64, files []File) []byte {
	start := len(dst)
	dst = append(append(dst, archiveMagic...), archiveVersion)
	dst = binary.BigEndian.AppendUint64(dst, index)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(files)))
	dst = binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], codec.Castagnoli))
	for _, f := range files {
		start := len(dst)
		dst = binary.BigEndian.AppendUint16(dst, uint16(len(f.Name)))
		dst = binary.BigEndian.AppendUint64(dst, uint64(f.Size))
		dst = append(append(dst, f.Name...), f.Sum[:]...)
		dst = binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], codec.Castagnoli))
	}
	return dst
}

// unpack links the files that an archive names from the folder staged into dir, which it makes, and syncs them. It returns the index
// of the state, and the files. An error leaves dir incomplete.
func unpack(fsys vfs.FS, r io.Reader, dir, staged string) (index uint64, files []File, err error) {
	index, files, err = readManifest(r)
	if err != nil {
		return 0, nil, err
	}
	if n, err := r.Read(make([]byte, 1)); n != 0 || (err != nil && err != io.EOF) {
		return 0, nil, fmt.Errorf("%w Raft snapshot archive: unexpected bytes after its end; the snapshot is rejected", codec.ErrCorrupt)
	}
	if err := fsys.MkdirAll(dir, 0o755); err != nil {
		return 0, nil, fmt.Errorf("unpack: %w", err)
	}
	for _, f := range files {
		if err := takeStaged(fsys, staged, dir, f); err != nil {
			return 0, nil, err
		}
	}
	return index, files, syncTree(fsys, dir)
}

// readManifest reads an archive, and nothing after it.
func readManifest(r io.Reader) (index uint64, files []File, err error) {
	index, count, err := readHeader(r)
	if err != nil {
		return 0, nil, err
	}
	for range count {
		f, err := readEntry(r)
		if err != nil {
			return 0, nil, err
		}
		files = append(files, f)
	}
	return index, files, nil
}

func readHeader(r io.Reader) (index uint64, count uint32, err error) {
	var header [archiveHeader + archiveChecksum]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, 0, fmt.Errorf("read archive: %w", err)
	}
	if string(header[:4]) != archiveMagic ||
		crc32.Checksum(header[:archiveHeader], codec.Castagnoli) != binary.BigEndian.Uint32(header[archiveHeader:]) {
		return 0, 0, fmt.Errorf("%w archive header", codec.ErrCorrupt)
	}
	if err := codec.CheckVersion("archive", int(header[4]), archiveVersion); err != nil {
		return 0, 0, err
	}
	if count = binary.BigEndian.Uint32(header[13:]); count > maxArchiveFiles {
		return 0, 0, fmt.Errorf("%w archive: %d files", codec.ErrCorrupt, count)
	}
	return binary.BigEndian.Uint64(header[5:]), count, nil
}

// readEntry reads one file's part of an archive.
func readEntry(r io.Reader) (f File, err error) {
	checksum := crc32.New(codec.Castagnoli)
	summed := io.TeeReader(r, checksum)
	var header [archiveFileHeader]byte
	if _, err := io.ReadFull(summed, header[:]); err != nil {
		return f, fmt.Errorf("read archive: %w", codec.NoEOF(err))
	}
	length, size := binary.BigEndian.Uint16(header[:]), binary.BigEndian.Uint64(header[2:])
	if length > maxArchiveName || size > 1<<62 {
		return f, fmt.Errorf("%w Raft snapshot archive: a file's size (%d bytes) or name length (%d) is out of range; the snapshot is rejected", codec.ErrCorrupt, size, length)
	}
	raw := make([]byte, length)
	if _, err := io.ReadFull(summed, raw); err != nil {
		return f, fmt.Errorf("read archive: %w", codec.NoEOF(err))
	}
	f = File{Name: string(raw), Size: int64(size)}
	if err := checkName(f.Name); err != nil {
		return f, err
	}
	if _, err := io.ReadFull(summed, f.Sum[:]); err != nil {
		return f, fmt.Errorf("read archive: %w", codec.NoEOF(err))
	}
	var stored [archiveChecksum]byte
	if _, err := io.ReadFull(r, stored[:]); err != nil {
		return f, fmt.Errorf("read archive: %w", codec.NoEOF(err))
	}
	if checksum.Sum32() != binary.BigEndian.Uint32(stored[:]) {
		return f, fmt.Errorf("%w Raft snapshot archive: checksum mismatch in file %s; the snapshot is rejected", codec.ErrCorrupt, f.Name)
	}
	return f, nil
}

// takeStaged links a file that was received earlier into a snapshot.
func takeStaged(fsys vfs.FS, staged, dir string, f File) error {
	from, to := filepath.Join(staged, f.Sum.String()), filepath.Join(dir, filepath.FromSlash(f.Name))
	info, err := fsys.Stat(from)
	if err != nil {
		return fmt.Errorf("file %s of a Raft snapshot was not received: %w", f.Name, err)
	}
	if info.Size() != f.Size {
		return fmt.Errorf("%w Raft snapshot: file %s should have %d bytes, but %d were received; the snapshot is rejected", codec.ErrCorrupt, f.Name, f.Size, info.Size())
	}
	if err := fsys.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return fmt.Errorf("unpack: %w", err)
	}
	return fsys.Link(from, to)
}

// syncTree makes every file and folder under dir durable, and dir itself.
func syncTree(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		path := fsys.PathJoin(dir, name)
		info, err := fsys.Stat(path)
		switch {
		case err != nil:
			return err
		case info.IsDir():
			err = syncTree(fsys, path)
		default:
			err = syncFile(fsys, path)
		}
		if err != nil {
			return err
		}
	}
	return store.SyncDir(fsys, dir)
}

func syncFile(fsys vfs.FS, path string) error {
	file, err := fsys.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return nil
}

package snapshot

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// File is a file of a snapshot, as the snapshot's manifest names it.
type File struct {
	Name string    `json:"name"` // slash-separated, relative to the state's folder
	Size int64     `json:"size"`
	Sum  digest    `json:"sha256"`
	Time time.Time `json:"time"` // when it was last written; not sent to other nodes
}

// digest is the SHA-256 of a file's content, in hexadecimal digits where it is text.
type digest [sha256.Size]byte

func (d digest) String() string { return hex.EncodeToString(d[:]) }

// MarshalText implements encoding.TextMarshaler.
func (d digest) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *digest) UnmarshalText(text []byte) error {
	if hex.DecodedLen(len(text)) != len(d) {
		return fmt.Errorf("%w checksum: %d digits", codec.ErrCorrupt, len(text))
	}
	_, err := hex.Decode(d[:], text)
	return err
}

// listFiles lists the files under dir, sorted by name, with everything but their checksums.
func listFiles(fsys vfs.FS, dir string) (files []File, err error) {
	err = walk(fsys, dir, "", func(name string, info vfs.FileInfo) error {
		if !info.Mode().IsRegular() || len(name) > maxArchiveName {
			return fmt.Errorf("%s can't be part of a Raft snapshot: it is not a regular file, or its name is too long. Check whether another program writes to the node's data directory", name)
		}
		files = append(files, File{Name: name, Size: info.Size(), Time: info.ModTime().UTC()})
		return nil
	})
	if err == nil && len(files) > maxArchiveFiles {
		err = fmt.Errorf("no Raft snapshot can be made of the shard: its state has %d files, and the limit is %d. A follower that needs a snapshot can't catch up; report this as a bug", len(files), maxArchiveFiles)
	}
	if err != nil {
		return nil, fmt.Errorf("list the files of a Raft snapshot: %w", err)
	}
	return files, nil
}

// walk calls each for every file under dir, in the order of their names.
func walk(fsys vfs.FS, dir, prefix string, each func(name string, info vfs.FileInfo) error) error {
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		path := fsys.PathJoin(dir, name)
		info, err := fsys.Stat(path)
		if err != nil {
			return err
		}
		if info.IsDir() {
			err = walk(fsys, path, prefix+name+"/", each)
		} else {
			err = each(prefix+name, info)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isTable reports whether a file is, by its name, one that a Pebble never writes to again.
func isTable(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
}

func sumFile(fsys vfs.FS, path string) (sum digest, err error) {
	f, err := fsys.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return sum, fmt.Errorf("checksum: %w", err)
	}
	h := sha256.New()
	_, err = io.CopyBuffer(h, f, make([]byte, chunkSize))
	if err = errors.Join(err, f.Close()); err != nil {
		return sum, fmt.Errorf("checksum of %s: %w", path, err)
	}
	h.Sum(sum[:0])
	return sum, nil
}

// checkName refuses what is not the name of a file within a snapshot.
func checkName(name string) error {
	if !fs.ValidPath(name) || name == "." || !filepath.IsLocal(filepath.FromSlash(name)) {
		return fmt.Errorf("%w Raft snapshot: invalid file name %q; the snapshot is rejected", codec.ErrCorrupt, name)
	}
	return nil
}

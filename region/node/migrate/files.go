package migrate

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/durable"
)

// readOnly is a file system on which opening a database for reading changes nothing, and works beside the process that has it.
type readOnly struct{ vfs.FS }

func (readOnly) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
func (readOnly) Remove(string) error            { return nil }

// publish durably puts a directory of files in place of another. After a crash, from still exists unless to is whole.
func publish(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		f, err := os.Open(filepath.Join(from, e.Name()))
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	if err := errors.Join(durable.SyncFolder(from), os.RemoveAll(to)); err != nil {
		return err
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(to))
}

// sendFiles writes the files of a checkpoint as an archive.
func sendFiles(w io.Writer, dir string) error {
	archive := tar.NewWriter(w)
	if err := archive.AddFS(os.DirFS(dir)); err != nil {
		return err
	}
	return archive.Close()
}

// errTransfer marks a failure that another try, or another node, may not have.
var errTransfer = errors.New("copy a converted shard from another node")

// receiveFiles creates dir with what sendFiles has written. An archive that was cut short between two files goes unnoticed.
func receiveFiles(r io.Reader, dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	archive := tar.NewReader(r)
	for {
		header, err := archive.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return fmt.Errorf("%w: %w", errTransfer, err)
		case header.Typeflag != tar.TypeReg || !filepath.IsLocal(header.Name) || header.Name != filepath.Base(header.Name):
			return fmt.Errorf("%w: %q is not a file of a checkpoint", errTransfer, header.Name)
		}
		f, err := os.OpenFile(filepath.Join(dir, header.Name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		_, err = io.Copy(f, transferReader{archive})
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
}

// transferReader marks its errors, to tell them from those of the disk.
type transferReader struct{ io.Reader }

func (r transferReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = fmt.Errorf("%w: %w", errTransfer, err)
	}
	return n, err
}

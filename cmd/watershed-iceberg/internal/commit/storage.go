package commit

import (
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"

	iceio "github.com/apache/iceberg-go/io"
	_ "github.com/apache/iceberg-go/io/gocloud/s3" // for tables in buckets, also with credentials from the catalog

	"github.com/watershed-db/watershed/internal/durable"
)

func init() {
	for _, scheme := range []string{"file", ""} {
		iceio.Unregister(scheme)
		iceio.Register(scheme, func(context.Context, *url.URL, map[string]string) (iceio.IO, error) { return syncedFolder{}, nil })
	}
}

// syncedFolder is the library's file system with fsync. Without it, a power cut could leave the catalog with a snapshot whose manifests are empty.
type syncedFolder struct{ iceio.LocalFS }

// Create implements iceio.WriteFileIO.
func (s syncedFolder) Create(name string) (iceio.FileWriter, error) {
	w, err := s.LocalFS.Create(name)
	if err != nil {
		return nil, err
	}
	return syncedFile{w.(*os.File)}, nil
}

// WriteFile implements iceio.WriteFileIO.
func (s syncedFolder) WriteFile(name string, content []byte) error {
	w, err := s.Create(name)
	if err != nil {
		return err
	}
	_, err = w.Write(content)
	return errors.Join(err, w.Close())
}

type syncedFile struct{ *os.File }

// Close makes the file durable, and its folder, which may be new.
func (f syncedFile) Close() error {
	dir := filepath.Dir(f.Name())
	return errors.Join(f.Sync(), f.File.Close(), durable.SyncFolder(dir), durable.SyncFolder(filepath.Dir(dir)))
}

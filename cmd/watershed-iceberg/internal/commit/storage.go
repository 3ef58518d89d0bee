package commit

import (
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"

	"github.com/apache/iceberg-go/catalog"
	iceio "github.com/apache/iceberg-go/io"
	_ "github.com/apache/iceberg-go/io/gocloud/s3" // for tables in buckets, also with credentials from the catalog
	"github.com/apache/iceberg-go/table"

	"github.com/watershed-db/watershed/internal/durable"
)

func init() {
	for _, scheme := range []string{"file", ""} {
		iceio.Unregister(scheme)
		iceio.Register(scheme, func(context.Context, *url.URL, map[string]string) (iceio.IO, error) { return syncedFolder{}, nil })
	}
}

// writable returns the table with the committer's own access to the store, if the library can't use what the catalog offers. It
// can't have its requests signed remotely, for one.
func (c Committer) writable(ctx context.Context, cat catalog.Catalog, t *table.Table) *table.Table {
	_, err := t.FS(ctx)
	if err == nil {
		return t
	}
	c.Warn("the catalog's access to the store can't be used; writing with the committer's own credentials", "error", err)
	return table.New(t.Identifier(), t.Metadata(), t.MetadataLocation(), iceio.LoadFSFunc(c.Storage, t.MetadataLocation()), cat)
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

// Remove implements iceio.IO. As in a bucket, a file may be gone already: both the catalog and the library delete old metadata.
func (s syncedFolder) Remove(name string) error {
	if err := s.LocalFS.Remove(name); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

type syncedFile struct{ *os.File }

// Close makes the file durable, and its folder, which may be new.
func (f syncedFile) Close() error {
	dir := filepath.Dir(f.Name())
	return errors.Join(f.Sync(), f.File.Close(), durable.SyncFolder(dir), durable.SyncFolder(filepath.Dir(dir)))
}

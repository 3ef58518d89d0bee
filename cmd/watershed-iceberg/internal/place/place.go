// Package place reads a folder, or a prefix of an S3 bucket, by slash-separated keys. Its errors are those of package objects.
package place

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/watershed-db/watershed/internal/objects"
)

// Place is a folder or a prefix of a bucket. It is safe for concurrent use. A prefix is empty, or ends with a slash.
type Place interface {
	// URL returns what a table calls a file. It holds no secret.
	URL(key string) string
	// Properties returns the properties with which Iceberg's clients reach the same store.
	Properties() map[string]string
	// Folders returns the names of the folders directly below a prefix.
	Folders(ctx context.Context, prefix string) ([]string, error)
	// List calls each with the keys of the files below a prefix that sort after a key, until it returns false. The files of one folder come in order.
	List(ctx context.Context, prefix, after string, each func(key string) bool) error
	// Read returns a file of at most max bytes.
	Read(ctx context.Context, key string, max int) ([]byte, error)
	// ReadEnd returns the last n bytes of a file, or all of a shorter one, and the file's size.
	ReadEnd(ctx context.Context, key string, n int) (end []byte, size int64, err error)
	// Create writes a file whole and durably, unless it exists.
	Create(ctx context.Context, key string, content []byte) error
	// Move gives a file another key. After an error it may have both.
	Move(ctx context.Context, from, to string) error
	Close()
}

// Open returns the place at a folder's path, or at s3://BUCKET/PREFIX. It asks no server.
func Open(ctx context.Context, url string) (Place, error) {
	if strings.Contains(url, "://") {
		at, err := objects.ParseLocation(url)
		if err != nil {
			return nil, err
		}
		s3, err := objects.Open(ctx, objects.Options{Location: at})
		if err != nil {
			return nil, err
		}
		at, err = completed(ctx, at)
		return bucket{s3, at}, errors.Join(err, plain(at.Prefix))
	}
	path, err := filepath.Abs(url)
	if err != nil {
		return nil, err
	}
	return folder(path), plain(path)
}

// plain refuses a path that readers of a table would take for different ones: some parse it as a URL, and others don't.
func plain(path string) error {
	if strings.ContainsAny(path, "%?#") {
		return fmt.Errorf("the path %q contains %%, ? or #, which some Iceberg readers parse as URL syntax: use a path without these characters", path)
	}
	return nil
}

package outlet

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/watershed-db/watershed/internal/objects"
)

// private is the folder of a sink that is not for readers.
const private = "_watershed"

// store is where files are.
type store interface {
	// list returns the sizes of the files below a folder, by their paths in it. It leaves out the private folder.
	list(ctx context.Context, dir string) (map[string]int, error)
	get(ctx context.Context, name string) ([]byte, error)
}

type folder string

func (f folder) list(_ context.Context, dir string) (map[string]int, error) {
	sizes := map[string]int{}
	err := fs.WalkDir(os.DirFS(filepath.Join(string(f), dir)), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case name == private, name == "." && errors.Is(err, fs.ErrNotExist):
			return fs.SkipDir
		case err != nil || entry.IsDir():
			return err
		}
		info, err := entry.Info()
		if err == nil {
			sizes[name] = int(info.Size())
		}
		return err
	})
	return sizes, err
}

func (f folder) get(_ context.Context, name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(string(f), name))
}

type bucket struct{ objects.Store }

// maxFile bounds a file in a bucket.
const maxFile = 1 << 26

func (b bucket) list(ctx context.Context, dir string) (map[string]int, error) {
	sizes := map[string]int{}
	err := b.List(ctx, dir, func(object objects.Info) bool {
		if name := strings.TrimPrefix(object.Key, dir); !strings.HasPrefix(name, private+"/") {
			sizes[name] = int(object.Size)
		}
		return true
	})
	return sizes, err
}

func (b bucket) get(ctx context.Context, name string) ([]byte, error) {
	body, _, err := b.Get(ctx, name, maxFile)
	return body, err
}

package snapshot

import (
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// DeferSums has tables hashed when they are first sent, which most never are. A late hash would vouch for a damaged table, so verify
// must check one against checksums of its own. Call it before the store is used.
func (s *Store) DeferSums(verify func(path string) error) { s.verify = verify }

// known returns the snapshot's files, with the checksums that it has.
func (m Meta) known() []File { return slices.Concat(m.Files, m.Deferred) }

// copySums gives tables the checksums that they have in an earlier list. Snapshots share tables as links, and nobody writes to one.
func copySums(files, earlier []File) {
	known := make(map[string]File, len(earlier))
	for _, f := range earlier {
		known[f.Name] = f
	}
	for i, f := range files {
		if was, ok := known[f.Name]; ok && !f.summed() && isTable(f.Name) && was.Size == f.Size && was.Time.Equal(f.Time) {
			files[i].Sum = was.Sum
		}
	}
}

func (f File) summed() bool { return f.Sum != digest{} }

func (f File) pathIn(dir string) string { return filepath.Join(dir, filepath.FromSlash(f.Name)) }

// sumFiles lists the files under dir with their checksums. It reads no table that is in the earlier list, and none at all if deferred.
func sumFiles(fsys vfs.FS, dir string, earlier []File, deferred bool) ([]File, error) {
	files, err := listFiles(fsys, dir)
	if err != nil {
		return nil, err
	}
	copySums(files, earlier)
	for i, f := range files {
		if f.summed() || (deferred && isTable(f.Name)) {
			continue
		}
		files[i].Sum, err = sumFile(fsys, f.pathIn(dir))
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// sumDeferred adds the checksums that files lack. It calls proceed before it reads one, and stops at an error.
func (s *Store) sumDeferred(dir string, files []File, proceed func() error) error {
	s.sent.Lock()
	defer s.sent.Unlock()
	copySums(files, s.sent.files)
	for i, f := range files {
		if f.summed() {
			continue
		}
		if err := proceed(); err != nil {
			return err
		}
		sum, err := sumFile(s.fs, f.pathIn(dir))
		if err != nil {
			return err
		}
		if err := s.verify(f.pathIn(dir)); err != nil { // afterwards, so that the hash is of sound bytes
			return err
		}
		files[i].Sum = sum
	}
	s.sent.files = files
	return nil
}

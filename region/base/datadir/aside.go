package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/durable"
)

// An old copy of a data folder is moved into a subfolder, since a volume's own folder can't be renamed. Everything moves to
// a folder named with AsidePrefix, and what remains counts as empty. The identity moves first, so that older builds don't
// mistake a half-moved folder for a node's.
const (
	AsidePrefix = "old-copy-"
	asidePart   = ".part" // the name's suffix while files are being moved
)

// PutAside moves everything in a locked folder into a subfolder, and returns the subfolder's name.
func PutAside(dir string, now time.Time) (string, error) {
	if begun, err := begunAside(dir); err != nil || begun != "" {
		return finishAside(dir, begun, err)
	}
	begun := AsidePrefix + now.UTC().Format("20060102T150405Z") + asidePart
	return finishAside(dir, begun, os.Mkdir(filepath.Join(dir, begun), 0o755))
}

// resumeAside finishes a move that a crash interrupted, if there is one.
func resumeAside(dir string) error {
	begun, err := begunAside(dir)
	if err != nil || begun == "" {
		return err
	}
	lock, err := Lock(dir)
	if err != nil {
		return err
	}
	_, err = finishAside(dir, begun, nil)
	return errors.Join(err, lock.Close())
}

// begunAside returns the name of the folder that things are being moved to, "" for none.
func begunAside(dir string) (string, error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), AsidePrefix) && strings.HasSuffix(e.Name(), asidePart) {
			return e.Name(), nil
		}
	}
	return "", err
}

func finishAside(dir, begun string, err error) (string, error) {
	if err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	names := []string{identityFile}
	for _, e := range entries {
		if name := e.Name(); name != LockFile && name != identityFile && name != "lost+found" && !strings.HasPrefix(name, AsidePrefix) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(dir, begun, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		if name == identityFile {
			if err := durable.SyncFolder(dir); err != nil {
				return "", err
			}
		}
	}
	kept := strings.TrimSuffix(begun, asidePart)
	if err := os.Rename(filepath.Join(dir, begun), filepath.Join(dir, kept)); err != nil {
		return "", err
	}
	return kept, errors.Join(durable.SyncFolder(filepath.Join(dir, kept)), durable.SyncFolder(dir))
}

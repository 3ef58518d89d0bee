package group

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/internal/durable"
)

// lockFolder makes dir and locks it for this process. The lock is released when the returned file is closed or the process
// ends.
func lockFolder(dir string) (*durable.LockedFile, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, folderError(dir, err)
	}
	file, err := durable.Lock(filepath.Join(dir, "LOCK"), 0o644)
	if err != nil {
		return nil, folderError(dir, err)
	}
	return file, nil
}

func folderError(dir string, err error) error {
	switch {
	case errors.Is(err, unix.EWOULDBLOCK):
		return fmt.Errorf("%s: %w", dir, ErrLocked)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, unix.EROFS):
		return fmt.Errorf("%s: %w", dir, ErrReadOnly)
	default:
		return fmt.Errorf("open folder: %w", err)
	}
}

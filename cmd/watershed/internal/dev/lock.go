package dev

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/durable"
)

// ErrRunning says that another `watershed dev` runs on the folder.
var ErrRunning = errors.New("another watershed dev is running in this directory")

// lockFolder creates the folder and locks it for this process, until the file is closed or the process ends.
func lockFolder(dir string) (*durable.LockedFile, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("create the data directory: %w", err)
	}
	f, err := durable.Lock(filepath.Join(dir, "dev.lock"), 0o644)
	if errors.Is(err, durable.ErrLocked) {
		return nil, fmt.Errorf("%s: %w", dir, ErrRunning)
	}
	if err != nil {
		return nil, fmt.Errorf("lock the data directory %s: %w", dir, err)
	}
	return f, nil
}

package durable

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAFailedReplaceKeepsTheOldFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := Replace(path, path+".new", []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Replace(path, filepath.Join(path, "in a file"), []byte("new"), 0o600); err == nil {
		t.Fatal("a file was written below a file")
	}
	if got, err := os.ReadFile(path); string(got) != "old" {
		t.Fatalf("the file holds %q: %v", got, err)
	}
}

func TestALockIsHeldUntilItIsClosed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	for range 2 {
		lock, err := Lock(path, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Lock(path, 0o600); !errors.Is(err, ErrLocked) {
			t.Fatalf("a second lock: %v", err)
		}
		inherited, err := unix.Dup(int(lock.Fd())) // as in a child between fork and exec
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(inherited)
		if err := lock.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

package group

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOpenSaysWhyItCannotHaveTheFolderOrThePort(t *testing.T) {
	members := func(address string) []Member { return []Member{{ID: "n0", Address: address}} }
	free := func() string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		return l.Addr().String()
	}
	dir := t.TempDir()
	first, err := Open(testConfig(dir, "n0", members(free())))
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if _, err := Open(testConfig(dir, "n0", members(free()))); !errors.Is(err, ErrLocked) || strings.Contains(err.Error(), "\n") {
		t.Errorf("locked: %v", err)
	}
	other := t.TempDir()
	if _, err := Open(testConfig(other, "n0", members(first.Addr().String()))); !errors.Is(err, ErrPortInUse) {
		t.Errorf("port in use: %v", err)
	}
	again, err := Open(testConfig(other, "n0", members(free()))) // the failure released the folder
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(again.Close(), again.Close()); err != nil {
		t.Error(err)
	}
	if os.Geteuid() == 0 {
		return // to whom nothing is read-only
	}
	sealed := filepath.Join(t.TempDir(), "sealed")
	if err := os.Mkdir(sealed, 0o500); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(testConfig(sealed, "n0", members(free()))); !errors.Is(err, ErrReadOnly) {
		t.Errorf("read-only: %v", err)
	}
}

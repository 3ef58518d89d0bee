package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/leftout"
)

// mounted returns a disk, and a function that gives paths on it.
func mounted(t *testing.T) (*Disk, func(name string) string) {
	t.Helper()
	d, err := Mount(t.TempDir(), t.TempDir())
	if err != nil {
		leftout.Skip(t, "faulty disks", err)
	}
	t.Cleanup(func() { must(t, d.Close()) })
	return d, func(name string) string { return filepath.Join(d.at, name) }
}

// store writes a file that survives a power loss.
func store(t *testing.T, path string, content []byte) {
	t.Helper()
	must(t, durable.Write(path, content, 0o600))
	must(t, durable.SyncFolder(filepath.Dir(path)))
}

// writeAt writes to a file without a sync.
func writeAt(path string, flags int, content []byte, offset int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY|flags, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, offset)
	return errors.Join(err, f.Close())
}

func powerLoss(t *testing.T, d *Disk, seed int) Lost {
	t.Helper()
	lost, err := d.PowerLoss(seeded(seed))
	must(t, err)
	return lost
}

func TestPowerLossLeavesEachSectorOldOrNew(t *testing.T) {
	d, on := mounted(t)
	const synced, start, end = 3*pageSize + 100, pageSize + 7, 8 * pageSize
	before := append(bytes.Repeat([]byte("o"), synced), make([]byte, end-synced)...)
	after := append(slices.Clone(before[:start]), bytes.Repeat([]byte("n"), end-start)...)
	ways := map[string]bool{}
	for seed := range 20 {
		store(t, on("file"), before[:synced])
		must(t, writeAt(on("file"), 0, after[start:], start))
		read(t, on("file")) // into the kernel's cache
		lost, got := powerLoss(t, d, seed), read(t, on("file"))
		if len(got) < synced || (lost.Bytes == 0) != bytes.Equal(got, after) {
			t.Fatalf("seed %d: %d bytes are left, and it lost %+v", seed, len(got), lost)
		}
		for at := 0; at < len(got); at += sectorSize {
			sector := got[at:min(at+sectorSize, len(got))]
			if !bytes.HasPrefix(before[at:], sector) && !bytes.HasPrefix(after[at:], sector) {
				t.Fatalf("seed %d: the sector at %d holds %q", seed, at, sector)
			}
		}
		switch {
		case bytes.Equal(got, before[:synced]):
			ways["all"] = true
		case len(got) < end:
			ways["tail"] = true
		case bytes.Contains(got, []byte("\x00n")):
			ways["pages"] = true
		}
	}
	if len(ways) != 3 {
		t.Errorf("it lost only %v", ways)
	}
}

func TestPowerLossMayUndoATruncationThroughALink(t *testing.T) {
	d, on := mounted(t)
	store(t, on("file"), nil)
	must(t, os.Link(on("file"), on("link")))
	seen := map[string]bool{}
	for seed := range 10 {
		store(t, on("file"), []byte("whole"))
		must(t, os.Truncate(on("link"), 2))
		powerLoss(t, d, seed)
		seen[string(read(t, on("file")))] = true
	}
	if len(seen) != 2 || !seen["whole"] || !seen["wh"] {
		t.Errorf("the file held %v", seen)
	}
}

func TestPowerLossKeepsAWriteWithDsync(t *testing.T) {
	d, on := mounted(t)
	store(t, on("file"), []byte("old"))
	must(t, writeAt(on("file"), unix.O_DSYNC, []byte("new"), 0))
	if len(d.data.files) != 0 {
		t.Error("the file is not synced")
	}
	if lost := powerLoss(t, d, 0); lost != (Lost{}) || string(read(t, on("file"))) != "new" {
		t.Errorf("it lost %+v", lost)
	}
}

// tree describes all that is below a folder.
func tree(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		all.WriteString(" " + strings.TrimPrefix(path, dir))
		if err == nil && !entry.IsDir() {
			fmt.Fprintf(&all, "=%s", read(t, path))
		}
		return err
	}))
	return all.String()
}

func TestPowerLossKeepsAPrefixOfTheOperationsOnFolders(t *testing.T) {
	for seed := range 16 {
		d, on := mounted(t)
		store(t, on("a"), []byte("1"))
		var states []string
		for _, step := range []func() error{
			func() error { return os.Mkdir(on("synced"), 0o700) },
			func() error { return durable.SyncFolder(d.at) },
			func() error { return os.Mkdir(on("dir"), 0o700) },
			func() error { return durable.Write(on("dir/b"), []byte("2"), 0o600) },
			func() error { return os.Link(on("a"), on("dir/c")) },
			func() error { return os.Rename(on("dir"), on("moved")) },
			func() error { return os.Rename(on("moved/b"), on("a")) },
			func() error { return os.Remove(on("moved/c")) },
			func() error { return os.Remove(on("moved")) },
		} {
			must(t, step())
			states = append(states, tree(t, d.at))
		}
		lost := powerLoss(t, d, seed)
		if lost.Operations > len(states)-2 {
			t.Fatalf("seed %d: it undid an operation that was synced", seed)
		}
		if got, want := tree(t, d.at), states[len(states)-1-lost.Operations]; got != want {
			t.Fatalf("seed %d: without %d operations it holds%s, not%s", seed, lost.Operations, got, want)
		}
	}
}

func TestUnsyncedChangesTakeBoundedMemory(t *testing.T) {
	d, on := mounted(t)
	store(t, on("large"), nil)
	must(t, os.Truncate(on("large"), 2*maxOldPages*pageSize))
	must(t, writeAt(on("large"), os.O_SYNC, []byte("x"), 0))
	must(t, os.Truncate(on("large"), 0))
	for i := range maxOperations + 1 {
		must(t, os.WriteFile(on(fmt.Sprint(i)), []byte("x"), 0o600))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.data.oldPages > maxOldPages || len(d.data.files) > maxDirtyFiles || len(d.names.log) > maxOperations {
		t.Errorf("it holds %d pages, %d files and %d operations", d.data.oldPages, len(d.data.files), len(d.names.log))
	}
}

func TestAFullDiskTakesWhatIsFreeAndNoMore(t *testing.T) {
	d, on := mounted(t)
	store(t, on("file"), nil)
	d.Set(Fault{Full: true, Free: 1 << 20})
	var s unix.Statfs_t
	must(t, unix.Statfs(d.at, &s))
	if free := s.Bavail * uint64(s.Bsize); free != 1<<20 {
		t.Errorf("%d bytes are free", free)
	}
	must(t, writeAt(on("file"), 0, make([]byte, 1<<20), 0))
	must(t, writeAt(on("file"), 0, []byte("in place"), 0))
	for _, err := range []error{writeAt(on("file"), 0, []byte("x"), 1<<20), os.Mkdir(on("dir"), 0o700)} {
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("on a full disk: %v", err)
		}
	}
	if d.Hits() != 3 {
		t.Errorf("%d hits", d.Hits())
	}
	d.Set(Fault{})
	must(t, writeAt(on("file"), 0, []byte("x"), 1<<20))
}

func TestSyncsFailAndLocksHold(t *testing.T) {
	d, on := mounted(t)
	lock, err := durable.Lock(on("lock"), 0o600)
	must(t, err)
	defer lock.Close()
	if _, err := durable.Lock(on("lock"), 0o600); !errors.Is(err, durable.ErrLocked) {
		t.Errorf("a second lock: %v", err)
	}
	d.Set(Fault{FailSync: true})
	for _, err := range []error{lock.Sync(), durable.SyncFolder(d.at)} {
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("a sync: %v", err)
		}
	}
}

func awaitHits(d *Disk, hits int64) {
	for tick := time.Tick(time.Millisecond); d.Hits() < hits; {
		<-tick
	}
}

func TestASyncWaitsThroughASignalUntilTheDiskIsMended(t *testing.T) {
	for _, fault := range []Fault{{Hang: true}, {Slow: time.Hour}} {
		d, on := mounted(t)
		f, err := os.Create(on("file"))
		must(t, err)
		d.Set(fault)
		thread, synced := make(chan int, 1), make(chan error)
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			thread <- unix.Gettid()
			synced <- unix.Fdatasync(int(f.Fd()))
		}()
		awaitHits(d, 1)
		must(t, unix.Tgkill(os.Getpid(), <-thread, unix.SIGURG))
		select {
		case err := <-synced:
			t.Fatalf("with %+v the sync returned: %v", fault, err)
		case <-time.After(50 * time.Millisecond):
		}
		d.Set(Fault{})
		must(t, errors.Join(<-synced, f.Close()))
	}
}

func TestAProcessOnAHungDiskCanBeKilled(t *testing.T) {
	d, on := mounted(t)
	d.Set(Fault{Hang: true})
	writer := exec.Command("sh", "-c", `echo lost > "$0"`, on("file"))
	must(t, writer.Start())
	awaitHits(d, 1)
	must(t, writer.Process.Kill())
	if err := writer.Wait(); err == nil || len(read(t, on("file"))) != 0 {
		t.Errorf("the write went through: %v", err)
	}
}

func TestAChildDoesNotInheritTheDevice(t *testing.T) {
	mounted(t)
	open, err := exec.Command("ls", "-l", "/proc/self/fd/").Output()
	if err != nil || bytes.Contains(open, []byte("/dev/fuse")) {
		t.Errorf("%v:\n%s", err, open)
	}
}

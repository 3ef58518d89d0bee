package migrate

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/raft/group"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var accepted = standing{Node: "n1", Term: 4, Origin: origin{group.Position{Term: 3, Index: 9}, 7}, Seats: []group.Seat{{ID: "n1", Voter: true}},
	vote: vote{Promised: round{2, "n1"}, Accepted: round{1, "n2"}, State: &state{Chain: crdt.Hash{1}, Head: group.SnapshotHead{Index: 10, Seats: []group.Seat{}}}}}

// oneShard holds shard 3, whose checkpoint is in a directory.
type oneShard string

func (oneShard) standings() map[int]standing { return map[int]standing{3: accepted} }

func (dir oneShard) open(int) (group.SnapshotHead, string, io.Closer, error) {
	return accepted.State.Head, string(dir), io.NopCloser(nil), nil
}

// cutConn ends after some bytes.
type cutConn struct {
	net.Conn
	left *io.LimitedReader
}

func (c cutConn) Read(b []byte) (int, error) { return c.left.Read(b) }

// dialTo returns a dialer whose connections lead to a Holder, and end after so many bytes of its answer.
func dialTo(h Holder, bytes int64) dialer {
	return func(string) (net.Conn, error) {
		here, there := net.Pipe()
		go func() {
			defer there.Close()
			Serve(there, h)
		}()
		return cutConn{here, &io.LimitedReader{R: here, N: bytes}}, nil
	}
}

func TestAStandingTravelsWhole(t *testing.T) {
	got, err := dialTo(oneShard(""), 1<<20).poll("n1")
	if err != nil || !reflect.DeepEqual(got[3], accepted) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestATransferIsWholeOrFails(t *testing.T) {
	from, files := t.TempDir(), map[string]string{"1.sst": "first", "MANIFEST": "second", "marker": ""}
	for name, text := range files {
		check(t, os.WriteFile(filepath.Join(from, name), []byte(text), 0o600))
	}
	whole := 0
	for size := int64(0); size < 5<<10; size += 37 {
		to := filepath.Join(t.TempDir(), "state")
		head, err := dialTo(oneShard(from), size).fetch("n1", 3, 9, to, new(atomic.Int64))
		if errors.Is(err, errTransfer) {
			continue
		}
		check(t, err)
		whole++
		for name, text := range files {
			if got, err := os.ReadFile(filepath.Join(to, name)); err != nil || string(got) != text || head.Index != 10 {
				t.Fatalf("after %d bytes, %s has %q (%v) at index %d", size, name, got, err, head.Index)
			}
		}
	}
	if whole == 0 {
		t.Error("no transfer has ended")
	}
}

func TestAStateThatIsNotAheadIsNotCopied(t *testing.T) {
	var copied atomic.Int64
	_, err := dialTo(oneShard(t.TempDir()), 1<<20).fetch("n1", 3, accepted.State.Head.Index, filepath.Join(t.TempDir(), "state"), &copied)
	if !errors.Is(err, errNoSnapshot) || !errors.Is(err, errTransfer) || copied.Load() > 0 {
		t.Errorf("got %v, after %d bytes", err, copied.Load())
	}
}

func FuzzReadAnswer(f *testing.F) {
	var b bytes.Buffer
	check(f, writeMessage(&b, answer{Standings: oneShard("").standings()}))
	f.Add(b.Bytes())
	f.Fuzz(func(_ *testing.T, b []byte) {
		if a, err := readAnswer(bytes.NewReader(b), "n1"); err == nil {
			for _, s := range a.Standings {
				if step := next(standing{Node: "n0"}, []standing{s}); step.action == learn {
					_ = step.from.State.Chain
				}
			}
		}
	})
}

package snapshot

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

const patience = 2 * time.Minute

// mover is two members without Raft: one with a snapshot to send, and one that takes files.
type mover struct {
	t        *testing.T
	from     *Store
	to       *Store
	sender   *Sender
	receiver *Receiver
	address  string // of the receiver
	damaged  atomic.Pointer[error]
}

func newMover(t *testing.T) *mover {
	t.Helper()
	m := &mover{t: t, from: openedStore(t), to: openedStore(t)}
	m.receiver = NewReceiver(m.to, hclog.NewNullLogger())
	t.Cleanup(m.receiver.Close)
	m.address = string(openTransport(t, "b", m.receiver.Take).LocalAddr())
	m.sender = NewSender(openTransport(t, "a", nil), NewTransfers(0), func(err error) { m.damaged.Store(&err) })
	return m
}

// openTransport returns the transport of a node on loopback.
func openTransport(t *testing.T, name string, snapshots func(net.Conn)) *transport.Transport {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	logger := hclog.NewNullLogger()
	node := transport.NewListener(l, transport.ListenerConfig{Node: name, Address: l.Addr().String(), Addresses: transport.NewAddressBook(), Logger: logger})
	tr := transport.New(transport.Config{Listener: node, Watchdog: store.NewWatchdog(patience, patience, nil), Logger: logger, Snapshots: snapshots, Timeout: patience})
	t.Cleanup(func() {
		if err := errors.Join(tr.Close(), node.Close()); err != nil {
			t.Error(err)
		}
	})
	if err := tr.Open(); err != nil {
		t.Fatal(err)
	}
	return tr
}

func openedStore(t *testing.T) *Store {
	t.Helper()
	s, err := Open(vfs.Default, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// keep makes a snapshot of files.
func keep(t *testing.T, s *Store, index uint64, files map[string]string) string {
	t.Helper()
	sink := testSink(t, s, index)
	if err := errors.Join(sink.adopt(testFolder(t, files), index), sink.Close()); err != nil {
		t.Fatal(err)
	}
	return sink.ID()
}

// send sends the files of the sender's snapshot, and returns the manifest.
func (m *mover) send(id string) ([]byte, error) {
	m.t.Helper()
	_, archive, err := m.from.Open(id)
	if err != nil {
		m.t.Fatal(err)
	}
	defer archive.Close()
	s := archive.(*snapshotReader)
	manifest, err := s.manifest(goOn)
	if err != nil {
		m.t.Fatal(err)
	}
	return manifest, m.sender.sendFiles("b", raft.ServerAddress(m.address), 0, manifest, s, func() {})
}

// install puts together what came, as Raft's own message has it.
func (m *mover) install(manifest []byte, index uint64) map[string]string {
	m.t.Helper()
	sink := testSink(m.t, m.to, index)
	if _, err := io.Copy(sink, bytes.NewReader(manifest)); err != nil {
		m.t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		m.t.Fatal(err)
	}
	if _, err := os.Stat(m.to.incoming); !os.IsNotExist(err) {
		m.t.Errorf("files that were taken are still among those that come: %v", err)
	}
	return readFolder(m.t, filepath.Join(m.to.dir, sink.ID(), stateFolder))
}

// noise is n bytes that look like nothing else.
func noise(seed uint64, n int) string {
	rng := rand.New(rand.NewPCG(seed, 7))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return string(b)
}

func TestOnlyWhatIsMissingTravels(t *testing.T) {
	m := newMover(t)
	shared, more := noise(1, 3*chunkSize), noise(2, chunkSize+1)
	keep(t, m.to, 10, map[string]string{"000007.sst": shared, "MANIFEST-1": "old", "000008.sst": "of this member alone"})
	files := map[string]string{"000003.sst": shared, "000004.sst": more, "MANIFEST-9": "new", "empty": "", "also": "", "copy.sst": more}
	manifest, err := m.send(keep(t, m.from, 20, files))
	if err != nil {
		t.Fatal(err)
	}
	if sent, want := m.sender.transfers.sent.Load(), uint64(len(more)+len("new")); sent != want {
		t.Errorf("%d bytes were sent, %d are missing", sent, want)
	}
	if got := m.install(manifest, 20); !maps.Equal(got, files) {
		t.Errorf("%d files came, %d were sent", len(got), len(files))
	}
	// The next one shares most of it: nothing that both have is sent.
	files["000011.sst"] = noise(3, 100)
	before := m.sender.transfers.sent.Load()
	if manifest, err = m.send(keep(t, m.from, 30, files)); err != nil {
		t.Fatal(err)
	}
	if sent := m.sender.transfers.sent.Load() - before; sent != 100 {
		t.Errorf("%d bytes were sent, 100 are new", sent)
	}
	if got := m.install(manifest, 30); !maps.Equal(got, files) {
		t.Errorf("%d files came, %d were sent", len(got), len(files))
	}
}

// cutter passes connections on to an address, and cuts each of the first few after so many bytes.
func cutter(t *testing.T, to string, cuts int, after int64) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var passing sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		passing.Wait()
	})
	passing.Go(func() {
		for n := 0; ; n++ {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			passing.Go(func() {
				_, _ = io.Copy(in, out)
				in.Close()
			})
			passing.Go(func() {
				if n < cuts {
					_, _ = io.CopyN(out, in, after)
				} else {
					_, _ = io.Copy(out, in)
				}
				in.Close()
				out.Close()
			})
		}
	})
	return l.Addr().String()
}

func TestATransferGoesOnAfterACut(t *testing.T) {
	m := newMover(t)
	files := map[string]string{"1.sst": noise(1, 5*chunkSize), "2.sst": noise(2, 9*chunkSize)}
	m.address = cutter(t, m.address, 2, 6*chunkSize)
	manifest, err := m.send(keep(t, m.from, 20, files))
	if err != nil {
		t.Fatal(err)
	}
	if m.sender.transfers.resumed.Load() != 1 {
		t.Error("it was not cut")
	}
	// What was in progress at a cut goes again, which buffers bound; without going on, twice 6 chunks would.
	if had := m.sender.transfers.reused.Load(); had < 8*chunkSize {
		t.Errorf("only %d bytes were kept over two cuts after %d each", had, 6*chunkSize)
	}
	if got := m.install(manifest, 20); !maps.Equal(got, files) {
		t.Error("what came is not what was sent")
	}
}

// TestADamagedSnapshotIsNotSent flips a byte of what was kept, at either side.
func TestADamagedSnapshotIsNotSent(t *testing.T) {
	m := newMover(t)
	files := map[string]string{"1.sst": noise(1, 3*chunkSize), "2.sst": "small"}
	id := keep(t, m.from, 20, files)
	damaged := filepath.Join(m.from.dir, id, stateFolder, "1.sst")
	flip(t, damaged, chunkSize+5)
	if _, err := m.send(id); !errors.Is(err, codec.ErrCorrupt) || !strings.Contains(err.Error(), damaged) {
		t.Errorf("sent a damaged file: %v", err)
	}
	if err := m.damaged.Load(); err == nil || !errors.Is(*err, codec.ErrCorrupt) {
		t.Error("nobody is told that the snapshot is damaged")
	}
	flip(t, damaged, chunkSize+5)                                 // well again
	if _, err := m.send(id); errors.Is(err, errSnapshotRefused) { // for what came of the damaged file, if anything did
		_, err = m.send(id)
		if err != nil {
			t.Fatal(err)
		}
	}
	// A file that is here but damaged is not reused.
	manifest, err := m.send(id)
	if err != nil {
		t.Fatal(err)
	}
	m.install(manifest, 20)
	newest, _, err := m.to.Newest()
	if err != nil {
		t.Fatal(err)
	}
	flip(t, filepath.Join(m.to.dir, newest.Raft.ID, stateFolder, "1.sst"), 3)
	before := m.sender.transfers.sent.Load()
	if _, err := m.send(id); err != nil {
		t.Fatal(err)
	}
	if sent := m.sender.transfers.sent.Load() - before; sent != 3*chunkSize {
		t.Errorf("%d bytes were sent in place of a damaged file of %d", sent, 3*chunkSize)
	}
}

// flip changes a byte of a file.
func flip(t *testing.T, path string, at int) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[at] ^= 1
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(b[at:at+1], int64(at)); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// The checksum of the whole file shows that the part is wrong.
func TestAWrongPartOfAFileIsRefusedAndSentAgain(t *testing.T) {
	m := newMover(t)
	files := map[string]string{"1.sst": noise(1, 3*chunkSize)}
	id := keep(t, m.from, 20, files)
	meta, err := m.from.meta(id)
	if err != nil {
		t.Fatal(err)
	}
	part := m.receiver.path(meta.Files[0]) + partSuffix
	if err := errors.Join(os.MkdirAll(m.to.incoming, 0o755), os.WriteFile(part, []byte("something else"), 0o644)); err != nil {
		t.Fatal(err)
	}
	if _, err := m.send(id); !errors.Is(err, errSnapshotRefused) {
		t.Fatalf("a file that begins with something else is taken: %v", err)
	}
	manifest, err := m.send(id)
	if err != nil {
		t.Fatal(err)
	}
	if got := m.install(manifest, 20); !maps.Equal(got, files) {
		t.Error("what came is not what was sent")
	}
}

// observedGroup is signalled when it is asked whether it leads, which a sender does after each try.
type observedGroup chan struct{}

func (g observedGroup) Leading() (term, commit uint64) {
	clock.Wake(g)
	return 0, 0
}

func (observedGroup) IsMember(raft.ServerID) bool   { return true }
func (observedGroup) LastIndex() uint64             { return 0 }
func (observedGroup) Matched(raft.ServerID, uint64) {}

// As many as may be sent a snapshot at once are down, and another one gets it.
func TestAMemberThatIsDownHoldsUpNoOther(t *testing.T) {
	m := newMover(t)
	files := map[string]string{"1.sst": "content"}
	id := keep(t, m.from, 20, files)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	down := raft.ServerAddress(l.Addr().String())
	l.Close()
	_, archive, err := m.from.Open(id)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	s := archive.(*snapshotReader)
	manifest, err := s.manifest(goOn)
	if err != nil {
		t.Fatal(err)
	}
	tried := make(observedGroup, 1)
	m.sender.transport.Attach(tried)
	var sending sync.WaitGroup
	for range SendsAtOnce {
		sending.Go(func() { _ = m.sender.sendFiles("c", down, 0, manifest, s, func() {}) })
	}
	<-tried
	done := make(chan error, 1)
	go func() {
		_, err := m.send(id)
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Error("a member waits for those that are down")
	}
	if err := m.sender.transport.Close(); err != nil { // which ends the tries
		t.Error(err)
	}
	sending.Wait()
}

// FuzzOffer reads manifests of anybody.
func FuzzOffer(f *testing.F) {
	offer := func(files ...File) []byte {
		manifest := appendManifest(nil, 7, files)
		return append([]byte{0, 0, byte(len(manifest) >> 8), byte(len(manifest))}, manifest...)
	}
	f.Add(offer())
	f.Add(offer(File{Name: "a.sst", Size: 3}, File{Name: "b/c", Size: 1 << 40}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		files, err := readOffer(bytes.NewReader(raw))
		if err != nil {
			return
		}
		for _, file := range files {
			if err := checkName(file.Name); err != nil || file.Size < 0 {
				t.Fatalf("%+v: %v", file, err)
			}
		}
	})
}

package snapshot

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// partSuffix ends the names of incomplete files in the incoming folder. A complete file is named by its checksum, and nothing else has
// such a name.
const partSuffix = ".part"

// Receiver takes files of snapshots that a leader sends, into a folder where the snapshot finds them. It takes one transfer at a time: a
// new one ends the one before.
type Receiver struct {
	fs        vfs.FS
	dir       string
	snapshots *Store
	logger    hclog.Logger

	writing sync.Mutex // held by the transfer that writes
	mu      struct {
		sync.Mutex
		conn   net.Conn // of the newest transfer
		closed bool
	}
	running sync.WaitGroup
}

// NewReceiver returns a receiver for the snapshots of s.
func NewReceiver(s *Store, logger hclog.Logger) *Receiver {
	return &Receiver{fs: s.fs, dir: s.incoming, snapshots: s, logger: logger}
}

// DiscardIncoming removes the files that were received for a snapshot.
func (s *Store) DiscardIncoming() error { return s.fs.RemoveAll(s.incoming) }

// Take begins a transfer. It doesn't wait for it.
func (s *Receiver) Take(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		conn.Close()
		return
	}
	if s.mu.conn != nil {
		s.mu.conn.Close()
	}
	s.mu.conn = conn
	s.running.Go(func() {
		defer conn.Close()
		s.writing.Lock()
		defer s.writing.Unlock()
		if err := s.receive(conn); err != nil {
			s.logger.Warn("a snapshot transfer is incomplete; the part received is kept", "error", err)
			refuse(conn, err)
		}
	})
}

// Close ends the transfer in progress.
func (s *Receiver) Close() {
	s.mu.Lock()
	s.mu.closed = true
	if s.mu.conn != nil {
		s.mu.conn.Close()
	}
	s.mu.Unlock()
	s.running.Wait()
}

// refuse tells the leader why, if it is still listening.
func refuse(conn net.Conn, err error) {
	why := err.Error()
	why = why[:min(len(why), maxRefusal)]
	answer := binary.BigEndian.AppendUint16([]byte{replyRefused}, uint16(len(why)))
	_, _ = conn.Write(append(answer, why...)) // it may be gone
}

// receive handles the data of one connection.
func (s *Receiver) receive(conn net.Conn) error {
	from := bufio.NewReaderSize(timedReader{conn}, 64<<10)
	files, err := readOffer(from)
	if err != nil {
		return err
	}
	if err := s.fs.MkdirAll(s.dir, 0o755); err != nil {
		return err
	}
	if err := s.clear(files); err != nil {
		return err
	}
	if err := s.reuse(files); err != nil {
		return err
	}
	var answer []byte
	need := make([]int64, len(files))
	asked := map[digest]bool{} // a file may exist under two names
	for i, f := range files {
		if need[i] = f.Size; !asked[f.Sum] {
			if need[i], err = s.have(f); err != nil {
				return err
			}
		}
		asked[f.Sum] = true
		answer = binary.BigEndian.AppendUint64(append(answer, replyOK), uint64(need[i]))
	}
	if _, err := conn.Write(answer); err != nil {
		return err
	}
	for i, f := range files {
		if need[i] == f.Size && f.Size > 0 {
			continue
		}
		if err := s.write(from, f, need[i]); err != nil {
			return err
		}
	}
	if err := store.SyncDir(s.fs, s.dir); err != nil {
		return err
	}
	_, err = conn.Write([]byte{replyOK})
	return err
}

// timedReader bounds every wait for bytes.
type timedReader struct{ conn net.Conn }

func (r timedReader) Read(p []byte) (int, error) {
	r.conn.SetDeadline(time.Now().Add(answerWithin))
	return r.conn.Read(p)
}

// readOffer reads a manifest prefixed with its length.
func readOffer(r io.Reader) ([]File, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, fmt.Errorf("read a manifest: %w", err)
	}
	size := binary.BigEndian.Uint32(length[:])
	if size > maxManifest {
		return nil, fmt.Errorf("%w Raft snapshot manifest: it declares %d bytes, the limit is %d; the transfer from the leader is rejected", codec.ErrCorrupt, size, maxManifest)
	}
	rest := io.LimitedReader{R: r, N: int64(size)}
	_, files, err := readManifest(&rest)
	if err == nil && rest.N != 0 {
		err = fmt.Errorf("%w Raft snapshot manifest: unexpected bytes after its end; the transfer from the leader is rejected", codec.ErrCorrupt)
	}
	return files, err
}

func (s *Receiver) path(f File) string { return s.fs.PathJoin(s.dir, f.Sum.String()) }

// clear removes the files received for another snapshot.
func (s *Receiver) clear(files []File) error {
	wanted := make(map[string]bool, len(files))
	for _, f := range files {
		wanted[f.Sum.String()] = true
	}
	names, err := s.fs.List(s.dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !wanted[strings.TrimSuffix(name, partSuffix)] {
			if err := s.fs.RemoveAll(s.fs.PathJoin(s.dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// reuse links files here that the newest snapshot of this member holds, once they are found to be what it says.
func (s *Receiver) reuse(files []File) error {
	newest, _, err := s.snapshots.Newest()
	if err != nil {
		return err
	}
	held := map[digest]string{}
	for _, f := range newest.known() {
		held[f.Sum] = s.fs.PathJoin(s.snapshots.dir, newest.Raft.ID, stateFolder, f.Name)
	}
	for _, f := range files {
		from, ok := held[f.Sum]
		if _, err := s.fs.Stat(s.path(f)); !ok || err == nil {
			continue
		}
		if sum, err := sumFile(s.fs, from); err != nil || sum != f.Sum {
			continue // removed meanwhile, or damaged: it is sent
		}
		if err := s.fs.Link(from, s.path(f)); err != nil {
			s.logger.Debug("a file that is already here is sent again", "file", from, "error", err)
		}
	}
	return nil
}

// have returns how many bytes of a file are here.
func (s *Receiver) have(f File) (int64, error) {
	if info, err := s.fs.Stat(s.path(f)); err == nil {
		if info.Size() == f.Size {
			return f.Size, nil
		}
		if err := s.fs.Remove(s.path(f)); err != nil {
			return 0, err
		}
	}
	info, err := s.fs.Stat(s.path(f) + partSuffix)
	if err != nil {
		return 0, nil // none of it
	}
	// At least one byte is sent, so that what is here is checked.
	return min(info.Size(), max(f.Size-1, 0)), nil
}

// write takes the rest of a file, and gives it its name when it has its checksum.
func (s *Receiver) write(from io.Reader, f File, at int64) error {
	part := s.path(f) + partSuffix
	file, err := s.openPart(part, at)
	if err != nil {
		return err
	}
	sum := newSum()
	err = func() error {
		if at > 0 {
			if _, err := io.Copy(sum, io.NewSectionReader(file, 0, at)); err != nil {
				return err
			}
		}
		buf := make([]byte, chunkSize)
		for ; at < f.Size; at += int64(len(buf)) {
			buf = buf[:min(chunkSize, f.Size-at)]
			n, err := io.ReadFull(from, buf)
			if _, err := file.WriteAt(buf[:n], at); err != nil { // what came is kept
				return err
			}
			if err != nil {
				return codec.NoEOF(err)
			}
			sum.Write(buf)
		}
		return file.Sync()
	}()
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("receive %s: %w", f.Name, err)
	}
	if sum.digest() != f.Sum {
		err := fmt.Errorf("%w Raft snapshot: file %s was damaged in transit (checksum mismatch). The file is discarded, and the leader sends it again", codec.ErrCorrupt, f.Name)
		return errors.Join(err, s.fs.Remove(part))
	}
	if err := s.fs.Rename(part, s.path(f)); err != nil {
		return fmt.Errorf("receive %s: %w", f.Name, err)
	}
	return nil
}

// openPart opens the received part of a file, up to a byte, for appending.
func (s *Receiver) openPart(path string, at int64) (vfs.File, error) {
	if at == 0 {
		f, err := s.fs.Create(path, vfs.WriteCategoryUnspecified) // shorter than what may be there
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			return nil, err
		}
	}
	return s.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
}

// sum computes a digest.
type sum struct{ hash.Hash }

func newSum() sum { return sum{sha256.New()} }

func (s sum) digest() (d digest) {
	s.Sum(d[:0])
	return d
}

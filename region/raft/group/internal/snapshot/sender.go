package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// The files of a snapshot travel beside Raft, on a connection of their own. Then Raft's own message installs the snapshot and names the
// files only by their checksums: the follower handles that message on its main loop, which must not wait for gigabytes. After the first
// frame, numbers big-endian:
//
//	leader:    4 bytes of length, a manifest (archive.go)
//	follower:  for each file of it a 0 and 8 bytes: from which byte on it is needed; its size where it is here already
//	leader:    the bytes asked for, file after file
//	follower:  1 byte, 0: all files are here, on disk, and have their checksums
//
// Instead of an answer, the follower may send replyRefused, 2 bytes of length, and the reason. After a broken connection
// the leader connects again, and the transfer resumes where it stopped.
const (
	// maxManifest bounds a manifest in bytes.
	maxManifest = 64 << 20
	// chunkSize is the size of one read or send; each has its own deadline.
	chunkSize = 256 << 10
	// answerWithin is how long the follower may look at what it has, or write what came.
	answerWithin = 2 * time.Minute
	// sendAgain is the pause before an interrupted transfer is retried.
	sendAgain = 100 * time.Millisecond

	replyOK      = 0
	replyRefused = 1
	maxRefusal   = 1 << 10
)

// errSnapshotRefused says that a follower can't take the files of a snapshot, and why.
var errSnapshotRefused = errors.New("the follower rejected the files of a Raft snapshot (the leader retries)")

// Sender sends the snapshots of one group to its followers, and knows how much of the log they will need afterwards. It is safe
// for concurrent use.
type Sender struct {
	transport *transport.Transport
	transfers *Transfers
	damaged   func(error)
	retention retention
}

// NewSender returns a sender that calls damaged when it finds that a local snapshot has changed.
func NewSender(t *transport.Transport, shared *Transfers, damaged func(error)) *Sender {
	return &Sender{transport: t, transfers: shared, damaged: damaged}
}

// Matched notes that a follower has the log up to an index, while the leader has committed up to commit.
func (s *Sender) Matched(id raft.ServerID, index, commit uint64) {
	s.retention.reached(id, index, commit)
}

// RetainFrom returns the index from which the log must be kept for followers. ok is false if none needs it.
func (s *Sender) RetainFrom(now time.Time) (index uint64, ok bool) { return s.retention.lowest(now) }

// Install is raft.Transport's InstallSnapshot. It sends first the files that the follower lacks, then the message that names them.
func (s *Sender) Install(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) error {
	r, ok := data.(*snapshotReader)
	if !ok {
		return fmt.Errorf("internal error: the Raft snapshot to send has the unexpected type %T", data)
	}
	s.transfers.waiting.Add(1)
	defer s.transfers.waiting.Add(-1)
	err := s.sendAndInstall(id, target, args, resp, r)
	s.retention.sent(id, err == nil && resp.Success)
	if err != nil {
		s.transfers.failed.Add(1)
		return err
	}
	s.transfers.installed.Add(1)
	return nil
}

func (s *Sender) sendAndInstall(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, r *snapshotReader) error {
	needs := func() { s.retention.need(id, args.LastLogIndex) }
	manifest, err := r.manifest(func() error {
		if !s.transport.Leads(args.Term) {
			return raft.ErrNotLeader
		}
		needs()
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.sendFiles(id, target, args.Term, manifest, r, needs); err != nil {
		return err
	}
	short := *args
	short.Size = int64(len(manifest))
	return s.transport.InstallSnapshot(id, target, &short, resp, bytes.NewReader(manifest))
}

// manifest returns the archive that names the snapshot's files. For proceed see sumDeferred.
func (r *snapshotReader) manifest(proceed func() error) ([]byte, error) {
	if r.sums == nil { // an older build has made it
		var err error
		r.sums, err = sumFiles(r.store.fs, r.dir, nil, false)
		if err != nil {
			return nil, err
		}
	}
	if err := r.store.sumDeferred(r.dir, r.sums, proceed); err != nil {
		return nil, err
	}
	manifest := appendManifest(nil, r.index, r.sums)
	if len(manifest) > maxManifest {
		return nil, fmt.Errorf("the shard has too many files to send as a Raft snapshot: their manifest has %d bytes, the limit is %d. The follower that needs this snapshot can't catch up; report this as a bug", len(manifest), maxManifest)
	}
	return manifest, nil
}

// awaitSlot waits until this node may send one snapshot more. needs is called now and then meanwhile.
func (s *Sender) awaitSlot(needs func()) (end func(), err error) {
	again := time.NewTicker(retainFor / 4)
	defer again.Stop()
	for {
		needs()
		select {
		case s.transfers.slots <- struct{}{}:
			return func() { <-s.transfers.slots }, nil
		case <-s.transport.Done():
			return nil, raft.ErrTransportShutdown
		case <-again.C:
		}
	}
}

// sendFiles sends a follower the files that it lacks, and resumes after an interruption, for as long as this node leads.
// needs is called while the follower is there and takes them.
func (s *Sender) sendFiles(id raft.ServerID, target raft.ServerAddress, term uint64, manifest []byte, r *snapshotReader,
	needs func()) error {
	for cuts := 0; ; cuts++ {
		if cuts == 1 {
			s.transfers.resumed.Add(1)
		}
		err := s.sendOnce(id, target, term, manifest, r, needs)
		if err == nil || endsSending(err) || !s.transport.Leads(term) {
			return err
		}
		if !s.transport.IsMember(id) {
			return err
		}
		if err := s.transport.Wait(sendAgain); err != nil {
			return err
		}
	}
}

// endsSending reports whether an error makes it useless to retry the transfer.
func endsSending(err error) bool {
	return transport.RefusedForGood(err) || errors.Is(err, errSnapshotRefused) || errors.Is(err, codec.ErrCorrupt)
}

func (s *Sender) sendOnce(id raft.ServerID, target raft.ServerAddress, term uint64, manifest []byte, r *snapshotReader,
	needs func()) error {
	conn, err := s.transport.DialSnapshot(id, target)
	if err != nil {
		return err
	}
	defer conn.Close()
	end, err := s.awaitSlot(needs) // not before: a member that is down must not keep others waiting
	if err != nil {
		return err
	}
	defer end()
	conn.SetDeadline(time.Now().Add(answerWithin))
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(manifest))), manifest...)); err != nil {
		return fmt.Errorf("send a manifest: %w", err)
	}
	from := make([]int64, len(r.sums))
	for i, f := range r.sums {
		if from[i], err = readNeed(conn); err != nil {
			return err
		}
		if from[i] < 0 || from[i] > f.Size {
			return fmt.Errorf("%w: the follower requested snapshot file %s from byte %d, but the file has %d bytes", errSnapshotRefused, f.Name, from[i], f.Size)
		}
		s.transfers.reused.Add(uint64(from[i]))
	}
	for i, f := range r.sums {
		if from[i] == f.Size {
			continue
		}
		if err := s.sendFile(conn, term, r, f, from[i], needs); err != nil {
			return err
		}
	}
	conn.SetDeadline(time.Now().Add(answerWithin))
	return awaitOK(conn)
}

// sendFile sends a file from some byte on. It reads the whole file, so that it notices a changed one, and only then counts it as sent.
func (s *Sender) sendFile(conn net.Conn, term uint64, r *snapshotReader, f File, from int64, needs func()) error {
	path := f.pathIn(r.dir)
	file, err := r.store.fs.Open(path)
	if err != nil {
		return fmt.Errorf("%w snapshot: %w", codec.ErrCorrupt, err)
	}
	defer file.Close()
	sum, buf := newSum(), make([]byte, chunkSize)
	for at := int64(0); at < f.Size; {
		if !s.transport.Leads(term) {
			return raft.ErrNotLeader
		}
		n, err := io.ReadFull(file, buf[:min(chunkSize, f.Size-at)])
		if err != nil {
			return fmt.Errorf("%w snapshot: %s: %w", codec.ErrCorrupt, path, codec.NoEOF(err))
		}
		sum.Write(buf[:n])
		at += int64(n)
		if at == f.Size && sum.digest() != f.Sum { // before its last bytes go out
			err := fmt.Errorf("%w Raft snapshot: file %s has changed since the snapshot was taken (checksum mismatch). This replica is taken out of service until you run `watershed shard rebuild`", codec.ErrCorrupt, path)
			s.damaged(err)
			return err
		}
		if at <= from {
			continue
		}
		chunk := buf[max(0, int64(n)-(at-from)):n]
		if err := s.transport.Wait(s.transfers.throttle(len(chunk), time.Now())); err != nil {
			return err
		}
		conn.SetDeadline(time.Now().Add(answerWithin))
		if _, err := conn.Write(chunk); err != nil {
			return fmt.Errorf("send a snapshot: %w", err)
		}
		s.transfers.sent.Add(uint64(len(chunk)))
		needs()
	}
	return nil
}

// readNeed reads the offset from which a file is needed.
func readNeed(r io.Reader) (int64, error) {
	if err := awaitOK(r); err != nil {
		return 0, err
	}
	var need [8]byte
	if _, err := io.ReadFull(r, need[:]); err != nil {
		return 0, fmt.Errorf("wait for the follower to report which snapshot files it needs: %w", err)
	}
	n := binary.BigEndian.Uint64(need[:])
	if n > math.MaxInt64 {
		return -1, nil
	}
	return int64(n), nil
}

// awaitOK reads the follower's acceptance, or its reason for refusing.
func awaitOK(r io.Reader) error {
	var head [3]byte
	if _, err := io.ReadFull(r, head[:1]); err != nil {
		return fmt.Errorf("wait for the follower's response to a Raft snapshot: %w", err)
	}
	if head[0] == replyOK {
		return nil
	}
	if _, err := io.ReadFull(r, head[1:]); err != nil {
		return fmt.Errorf("wait for the follower's response to a Raft snapshot: %w", err)
	}
	why := make([]byte, min(int(binary.BigEndian.Uint16(head[1:])), maxRefusal))
	if _, err := io.ReadFull(r, why); err != nil {
		return fmt.Errorf("wait for the follower's response to a Raft snapshot: %w", err)
	}
	return fmt.Errorf("%w: %q", errSnapshotRefused, why)
}

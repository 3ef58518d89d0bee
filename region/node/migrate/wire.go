package migrate

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/region/raft/group"
)

// A connection carries one request and its answer. Each is JSON after its length in 4 bytes, big-endian. The answer to a request for a
// state is followed by the files of its checkpoint.

// WireVersion is the version of the messages, and of the votes on disk.
const WireVersion = 1

const (
	// maxMessage bounds a request or an answer in bytes.
	maxMessage = 16 << 20
	// answerWithin bounds each read and write of a poll, and sendWithin those of a transfer, before which a snapshot may be made.
	answerWithin = 2 * time.Second
	sendWithin   = 5 * time.Minute
)

type request struct {
	Version int
	Fetch   *int   // the shard whose state is wanted; nil for the standings
	After   uint64 // that state must be beyond this index
}

type answer struct {
	Error      string           `json:",omitzero"`
	NoSnapshot bool             `json:",omitzero"` // the Error is errNoSnapshot
	Standings  map[int]standing `json:",omitzero"` // by shard
	Head       group.SnapshotHead
	Files      int // that follow
}

func writeMessage(w io.Writer, message any) error {
	b, err := json.Marshal(message)
	if err == nil {
		_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...))
	}
	return err
}

func readMessage(r io.Reader, message any) error {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return err
	}
	if size > maxMessage {
		return fmt.Errorf("a message has %d bytes, and the limit is %d", size, maxMessage)
	}
	var b bytes.Buffer
	if _, err := io.CopyN(&b, r, int64(size)); err != nil {
		return err
	}
	return json.Unmarshal(b.Bytes(), message)
}

// readAnswer reads the answer of a node.
func readAnswer(r io.Reader, node string) (a answer, err error) {
	if err := readMessage(r, &a); err != nil {
		return a, err
	}
	if a.NoSnapshot {
		return a, fmt.Errorf("%w: node %s says: %s", errNoSnapshot, node, a.Error)
	}
	if a.Error != "" {
		return a, errors.New(a.Error)
	}
	for id, s := range a.Standings {
		if s.Node != node || (s.State == nil) != (!s.Chosen && s.Accepted == round{}) {
			return a, fmt.Errorf("its answer about shard %d contradicts itself", id)
		}
	}
	return a, nil
}

// errNoSnapshot says that a node has no state which another can begin with.
var errNoSnapshot = errors.New("no Raft snapshot is new enough")

// Holder is a node as those that convert their data see it. Its methods are called concurrently.
type Holder interface {
	standings() map[int]standing
	// open returns the state that it has of a shard. The checkpoint stays in dir until it is closed.
	open(id int) (head group.SnapshotHead, dir string, _ io.Closer, err error)
}

// Serve answers the request on a connection. The other node finds out by itself if that fails.
func Serve(conn net.Conn, h Holder) {
	var q request
	if readMessage(patient{conn, answerWithin}, &q) != nil {
		return
	}
	w := bufio.NewWriterSize(patient{conn, sendWithin}, 64<<10)
	if err := respond(w, q, h); err != nil {
		_ = writeMessage(w, answer{Error: err.Error(), NoSnapshot: errors.Is(err, errNoSnapshot)})
	}
	_ = w.Flush()
}

func respond(w io.Writer, q request, h Holder) error {
	switch {
	case q.Version != WireVersion:
		return fmt.Errorf("it converts data by protocol version %d, and not %d: run the same version of watershed on all nodes", WireVersion, q.Version)
	case q.Fetch == nil:
		return writeMessage(w, answer{Standings: h.standings()})
	}
	head, dir, held, err := h.open(*q.Fetch)
	if err != nil {
		return err
	}
	defer held.Close()
	if head.Index <= q.After {
		return errNoSnapshot
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if writeMessage(w, answer{Head: head, Files: len(files)}) == nil {
		_ = sendFiles(w, dir) // the receiver counts them
	}
	return nil
}

// dialer connects to a node of the region.
type dialer func(node string) (net.Conn, error)

// poll returns the standings of a node's replicas.
func (dial dialer) poll(node string) (map[int]standing, error) {
	conn, err := dial(node)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	timed := patient{conn, answerWithin}
	if err := writeMessage(timed, request{Version: WireVersion}); err != nil {
		return nil, err
	}
	a, err := readAnswer(timed, node)
	return a.Standings, err
}

// fetch creates dir with the checkpoint that a node has of a shard, which must be beyond an index. It adds the bytes to copied.
func (dial dialer) fetch(node string, id int, after uint64, dir string, copied *atomic.Int64) (group.SnapshotHead, error) {
	var a answer
	conn, err := dial(node)
	if err != nil {
		return a.Head, fmt.Errorf("%w: %w", errTransfer, err)
	}
	defer conn.Close()
	timed := patient{conn, sendWithin}
	r := bufio.NewReaderSize(timed, 64<<10)
	if err = writeMessage(timed, request{Version: WireVersion, Fetch: &id, After: after}); err == nil {
		a, err = readAnswer(r, node)
	}
	if err != nil {
		return a.Head, fmt.Errorf("%w: %w", errTransfer, err)
	}
	if err := receiveFiles(countedReader{r, copied}, dir); err != nil {
		return a.Head, err
	}
	files, err := os.ReadDir(dir)
	if err == nil && len(files) != a.Files {
		err = fmt.Errorf("%w: %d of %d files have arrived", errTransfer, len(files), a.Files)
	}
	return a.Head, err
}

// patient is a connection that fails when a single read or write takes too long.
type patient struct {
	conn   net.Conn
	within time.Duration
}

func (p patient) Read(b []byte) (int, error) {
	if err := p.conn.SetReadDeadline(time.Now().Add(p.within)); err != nil {
		return 0, err
	}
	return p.conn.Read(b)
}

func (p patient) Write(b []byte) (int, error) {
	if err := p.conn.SetWriteDeadline(time.Now().Add(p.within)); err != nil {
		return 0, err
	}
	return p.conn.Write(b)
}

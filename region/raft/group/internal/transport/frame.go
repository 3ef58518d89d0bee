package transport

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// After the first frame, all traffic between two nodes travels in checksummed frames, since TCP's own checksum misses one
// damaged segment in some tens of thousands. Numbers are big-endian, checksums CRC-32C:
//
//	offset  size  what
//	0       4     length of the payload, 1 to maxFrame
//	4       4     checksum of the payload
//	8       4     checksum of the above
//	12      n     payload
//
// A frame with a wrong checksum ends the connection, and nothing of the frame is handed over.
const (
	frameHeader = 12
	maxFrame    = 64 << 10
)

var errFrame = fmt.Errorf("%w frame", codec.ErrCorrupt)

// framed is a connection whose bytes travel in frames. Like any net.Conn it allows one reader and one writer at a time.
type framed struct {
	net.Conn
	damaged  *atomic.Uint64 // counts frames that do not have their checksums
	onDamage func()         // told of the same, once

	reading struct {
		sync.Mutex
		from *bufio.Reader
		buf  []byte // one frame's payload
		left []byte // of it
		err  error  // all later reads fail with it, one that came too late also
	}
	writing struct {
		sync.Mutex
		buf []byte
	}
}

func newFramed(conn net.Conn, damaged *atomic.Uint64, said func()) *framed {
	f := &framed{Conn: conn, damaged: damaged, onDamage: said}
	f.reading.from = bufio.NewReaderSize(conn, 4<<10)
	return f
}

// Read yields bytes of intact frames.
func (f *framed) Read(p []byte) (int, error) {
	r := &f.reading
	r.Lock()
	defer r.Unlock()
	if len(r.left) == 0 && r.err == nil {
		r.err = f.next(p)
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(p, r.left)
	r.left = r.left[n:]
	if len(r.left) == 0 {
		r.left = nil // it may point into p
	}
	return n, nil
}

// next reads one frame. If that fits into p, it goes there at once, and need not be moved.
func (f *framed) next(p []byte) error {
	r := &f.reading
	var header [frameHeader]byte
	if _, err := io.ReadFull(r.from, header[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(header[:])
	if crc32.Checksum(header[:8], codec.Castagnoli) != binary.BigEndian.Uint32(header[8:]) || size == 0 || size > maxFrame {
		return f.damage()
	}
	if len(p) < int(size) {
		r.buf = slices.Grow(r.buf[:0], int(size))
		p = r.buf
	}
	payload := p[:size]
	if _, err := io.ReadFull(r.from, payload); err != nil {
		return codec.NoEOF(err)
	}
	if crc32.Checksum(payload, codec.Castagnoli) != binary.BigEndian.Uint32(header[4:]) {
		return f.damage()
	}
	r.left = payload
	return nil
}

func (f *framed) damage() error {
	f.damaged.Add(1)
	f.onDamage()
	f.Conn.Close()
	return errFrame
}

// Write sends p in as many frames as it takes.
func (f *framed) Write(p []byte) (written int, err error) {
	w := &f.writing
	w.Lock()
	defer w.Unlock()
	for len(p) > 0 {
		payload := p[:min(len(p), maxFrame)]
		w.buf = appendFrame(w.buf[:0], payload)
		if _, err := f.Conn.Write(w.buf); err != nil {
			return written, err
		}
		written, p = written+len(payload), p[len(payload):]
	}
	return written, nil
}

func appendFrame(dst, payload []byte) []byte {
	start := len(dst)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(payload)))
	dst = binary.BigEndian.AppendUint32(dst, crc32.Checksum(payload, codec.Castagnoli))
	dst = binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[start:], codec.Castagnoli))
	return append(dst, payload...)
}

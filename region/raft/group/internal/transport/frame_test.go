package transport

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// overPipe returns what a framed connection reads of raw bytes, how many frames it found damaged, and its last error.
func overPipe(raw []byte) (read []byte, damaged uint64, err error) {
	here, there := net.Pipe()
	go func() {
		_, _ = there.Write(raw)
		there.Close()
	}()
	var count atomic.Uint64
	f := newFramed(here, &count, func() {})
	defer f.Close()
	read, err = io.ReadAll(f)
	return read, count.Load(), err
}

func TestFramesCarryWhatWasWritten(t *testing.T) {
	here, there := net.Pipe()
	var count atomic.Uint64
	sent := bytes.Repeat([]byte("0123456789abcdef"), 20<<10)
	go func() {
		f := newFramed(there, &count, func() {})
		defer f.Close()
		for _, part := range [][]byte{sent[:1], sent[1:100], sent[100:]} {
			if n, err := f.Write(part); n != len(part) || err != nil {
				t.Error(n, err)
			}
		}
	}()
	f := newFramed(here, &count, func() {})
	defer f.Close()
	got, err := io.ReadAll(f)
	if err != nil || !bytes.Equal(got, sent) || count.Load() != 0 {
		t.Fatalf("read %d of %d bytes, %v, %d damaged", len(got), len(sent), err, count.Load())
	}
}

// TestAFlippedByteEndsTheConnection flips every byte of two frames: nothing of a damaged one is handed over.
func TestAFlippedByteEndsTheConnection(t *testing.T) {
	first := appendFrame(nil, []byte("first"))
	raw := appendFrame(first, []byte("the second one"))
	for i := range raw {
		flipped := bytes.Clone(raw)
		flipped[i] ^= 0x10
		read, damaged, err := overPipe(flipped)
		want := "first"
		if i < len(first) {
			want = ""
		}
		if string(read) != want || damaged != 1 || !errors.Is(err, codec.ErrCorrupt) {
			t.Fatalf("byte %d: read %q, %d damaged, %v", i, read, damaged, err)
		}
	}
}

func FuzzFrames(f *testing.F) {
	f.Add(appendFrame(nil, []byte("x")))
	f.Add(appendFrame(appendFrame(nil, []byte("x")), bytes.Repeat([]byte("y"), 5000)))
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, raw []byte) {
		read, _, err := overPipe(raw)
		if err == nil && len(read)+frameHeader > len(raw) && len(raw) > 0 {
			t.Fatalf("%d bytes were made of %d", len(read), len(raw))
		}
	})
}

package peer

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
)

// flakyState fails every other chunk, and writes the others as they have travelled.
type flakyState struct {
	stagedState
	failed bool
	staged []byte
}

func (s *flakyState) add(_ context.Context, chunk []byte) error {
	s.failed = !s.failed
	if s.failed {
		return context.Canceled
	}
	s.staged = append(binary.BigEndian.AppendUint32(s.staged, uint32(len(chunk))), chunk...)
	return nil
}

func FuzzEachChunkIsStagedOnce(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x03one\x00\x00\x00\x00\x00\x00\x00\x03two\x00\x00"), uint8(2))
	f.Add([]byte("\xff\xff\xff\xff"), uint8(0))
	f.Fuzz(func(t *testing.T, sent []byte, size uint8) {
		state := new(flakyState)
		d := &download{stagedState: state}
		for piece := range slices.Chunk(sent, 1+int(size)) {
			d.unstaged = append(d.unstaged, piece...)
			if errors.Is(d.stageReceived(t.Context()), ErrProtocol) {
				return
			}
		}
		if !bytes.Equal(append(state.staged, d.unstaged...), sent) {
			t.Errorf("of %q, %q is staged and %q is left", sent, state.staged, d.unstaged)
		}
	})
}

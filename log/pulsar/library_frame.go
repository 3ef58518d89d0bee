//go:build !nopulsar

package pulsar

import (
	"sync"

	"google.golang.org/protobuf/proto"
)

// frames are those of a reader's entries that say something, until the reader has passed them. It is safe for concurrent use.
type frames struct {
	mu      sync.Mutex
	waiting []placedFrame // in the order of their entries
}

type placedFrame struct {
	frame
	at position
}

func (q *frames) add(at position, f frame) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, placedFrame{f, at})
}

// latest returns the frame of the entry that has just come.
func (q *frames) latest(at position) frame {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := len(q.waiting); n > 0 && q.waiting[n-1].at == at {
		return q.waiting[n-1].frame
	}
	return frame{}
}

// reach returns the frame of an entry, and forgets those before it.
func (q *frames) reach(at position) frame {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 && q.waiting[0].at.compare(at) < 0 {
		q.waiting = q.waiting[1:]
	}
	if len(q.waiting) > 0 && q.waiting[0].at == at {
		return q.waiting[0].frame
	}
	return frame{}
}

// Debugf gives readers their frames. The library shows each command with its bytes to the logger, before it handles them.
func (l libraryLog) Debugf(_ string, args ...any) {
	if len(args) != 2 {
		return
	}
	command, isCommand := args[0].(proto.Message)
	sent, hasBytes := args[1].(interface{ ReadableSlice() []byte })
	if !isCommand || !hasBytes {
		return
	}
	f := parseFrame(sent.ReadableSlice())
	if !f.keyInBase64 && f.key == nil {
		return
	}
	// The command's types are internal to the library, but their fields are those of Pulsar's protocol.
	base := command.ProtoReflect()
	m := base.Get(base.Descriptor().Fields().ByName("message")).Message()
	fields := m.Descriptor().Fields()
	at, _ := positionOf(m.Get(fields.ByName("message_id")).Message().Interface())
	if r, ok := l.readers.Load(m.Get(fields.ByName("consumer_id")).Uint()); ok {
		r.(*libraryReader).frames.add(at, f)
	}
}

// positionOf returns the entry of a MessageIdData.
func positionOf(id any) (position, bool) {
	data, ok := id.(interface {
		GetLedgerId() uint64
		GetEntryId() uint64
	})
	if !ok {
		return position{}, false
	}
	return position{int64(data.GetLedgerId()), int64(data.GetEntryId())}, true
}

package service

import (
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

const (
	// pageBytes is about how much one message of a stream holds, or one page of a list.
	pageBytes = 1 << 20
	// maxAnswer bounds a message that is not cut into pages: a single row, or the answer to a caller who asks for none. The Go
	// client takes that much.
	maxAnswer = 64 << 20
)

// takesAnswers lets a call to another node bring whatever this node may pass on.
var takesAnswers = grpc.MaxCallRecvMsgSize(maxAnswer)

// page counts the bytes that go into one message. The zero page is empty.
type page struct{ bytes int }

// add counts a part of the message.
func (p *page) add(part proto.Message) { p.bytes += proto.Size(part) }

// full reports whether further parts belong into the next message.
func (p *page) full() bool { return p.bytes >= pageBytes }

package catalog

import (
	"bytes"
	"testing"
)

func TestAnOpOfALaterFormatHasAByteOfItsOwn(t *testing.T) {
	const op, format = 200, 9
	e := Entry{Epoch: 1, Position: 1, Op: op, Name: "count"}
	ops[op] = opRule{format: format}
	b := e.AppendTo(nil)
	back, err := DecodeEntry(b)
	delete(ops, op)
	if want := []byte{1, 1, formatFollows, format, op}; err != nil || back.Op != op || !bytes.HasPrefix(b, want) {
		t.Errorf("%x comes back as %+v, %v; want it to begin with %x", b, back, err, want)
	}
	if _, err := DecodeEntry(b); err == nil {
		t.Error("a build without the op reads the entry")
	}
}

func TestTheOpsOfFormats1To5KeepTheirByte(t *testing.T) {
	for op := JobAdded; op <= VerdictEntered; op++ {
		if b := (Entry{Op: op}).appendKind(nil); !bytes.Equal(b, []byte{byte(op)}) {
			t.Errorf("op %d is written as %x", op, b)
		}
	}
}

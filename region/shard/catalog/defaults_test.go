package catalog

import (
	"bytes"
	"testing"
)

func TestDefaultsKeepTheirEncoding(t *testing.T) {
	fixed := Defaults{Partial: true, PartialAfter: 3000}
	if got, released := fixed.appendTo(nil), []byte{1, 0xb8, 0x17}; !bytes.Equal(got, released) {
		t.Errorf("a fixed timeout is stored as %x, and by the releases as %x", got, released)
	}
	for d, needs := range map[Defaults]uint32{fixed: 13, {Partial: true, Auto: true, PartialAfter: 3000}: 19} {
		e, err := DecodeEntry(Entry{Epoch: 1, Position: 1, Op: DefaultsSet, File: d.appendTo(nil)}.AppendTo(nil))
		if err != nil || e.defaults() != d {
			t.Fatalf("%+v is read as %+v: %v", d, e.defaults(), err)
		}
		if e.format() != needs {
			t.Errorf("%+v has format %d, want %d", d, e.format(), needs)
		}
	}
}

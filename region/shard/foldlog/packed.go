package foldlog

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"

	"github.com/watershed-db/watershed/failover/ownedtable"
)

const (
	// packedVersion begins a head that is too large for a row as it is. The rest is its usual encoding, compressed with DEFLATE: a
	// head names every source twice, and most of that repeats.
	packedVersion = 2
	// maxUnpacked bounds a packed head's usual encoding.
	maxUnpacked = 64 << 20
)

// value returns the head as a row's value. It fails if it doesn't fit.
func (h *Head) value() ([]byte, error) {
	plain := h.encode()
	if len(plain) <= ownedtable.MaxValue {
		return plain, nil
	}
	packed := bytes.NewBuffer([]byte{packedVersion})
	w, _ := flate.NewWriter(packed, flate.BestSpeed) // the level is valid, and a buffer takes every write
	_, _ = w.Write(plain)
	_ = w.Close()
	if packed.Len() <= ownedtable.MaxValue && len(plain) <= maxUnpacked {
		return packed.Bytes(), nil
	}
	sources := len(h.Done.Sources)
	if h.Open != nil {
		sources = len(h.Open.Sources)
	}
	return nil, fmt.Errorf("the job's stateful UDF reads too many partitions (%d), whose stored offsets exceed the limit of %d MiB: divide its topics among several jobs", sources, ownedtable.MaxValue>>20)
}

// unpack returns the usual encoding of a row's value.
func unpack(value []byte) ([]byte, error) {
	packed, ok := bytes.CutPrefix(value, []byte{packedVersion})
	if !ok {
		return value, nil
	}
	return io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), maxUnpacked))
}

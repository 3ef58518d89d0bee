package codec

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

var (
	// ErrNewer marks what a newer build has written or said: the message says both versions.
	ErrNewer = errors.New("this node must be upgraded to read Raft data or messages from a newer version of Watershed")
	// ErrCorrupt marks stored or received bytes that can't be what was written.
	ErrCorrupt = errors.New("corrupt")
)

// CheckVersion fails with ErrNewer for a version above the one that this build knows, and with ErrCorrupt for one that never existed.
func CheckVersion(what string, has, known int) error {
	switch {
	case has == known:
		return nil
	case has > known:
		return fmt.Errorf("%w: %s has version %d, this build reads up to %d", ErrNewer, what, has, known)
	default:
		return fmt.Errorf("%w: %s has version %d, this build reads %d, and no build has ever written the version found", ErrCorrupt, what, has, known)
	}
}

// Castagnoli is the table of CRC-32C, the checksum of all formats here.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// NoEOF turns io.EOF into io.ErrUnexpectedEOF, for a read in the middle of a record.
func NoEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

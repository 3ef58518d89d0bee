package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

const (
	// begunFile marks a folder whose first replicas were started. From then on the node opens the replicas in the folder
	// and founds none. The file holds the index up to which shard 0 was restored.
	begunFile = "begun"
	begunTemp = "begun.tmp"
	// foundsFile marks a folder whose node has decided to found the region with the others. They may have done so without waiting for
	// it: a node that is killed in the middle of it founds the rest of its shards at the next start.
	foundsFile = "founds"
	foundsTemp = "founds.tmp"
	// seenEmptyFile lists the nodes that this one saw without data before it entered the region, one in each line.
	seenEmptyFile = "seen-empty"
	seenEmptyTemp = "seen-empty.tmp"
	// startsFile holds the folder's start counter, which reveals a stale disk.
	startsFile = "starts"
	startsTemp = "starts.new"
	// residencyFile holds the residency rules with which the node was last started. Only `node --check` reads it.
	residencyFile = "residency"
	residencyTemp = "residency.new"
)

// WriteSeenEmpty stores which nodes were seen without data.
func WriteSeenEmpty(dir string, nodes []string) error {
	return Wrap(dir, writeWhole(dir, seenEmptyTemp, seenEmptyFile, []byte(strings.Join(nodes, "\n"))))
}

// ReadSeenEmpty returns what WriteSeenEmpty has stored, if anything.
func ReadSeenEmpty(dir string) ([]string, error) {
	b, err := os.ReadFile(filepath.Join(dir, seenEmptyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Split(string(b), "\n"), Wrap(dir, err)
}

// MarkFounding notes that the node has decided to found the region.
func MarkFounding(dir string) error { return Wrap(dir, writeWhole(dir, foundsTemp, foundsFile, nil)) }

// Founding reports whether the node has decided to found the region.
func Founding(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, foundsFile))
	return err == nil
}

// MarkBegun notes that the node founds no region any more, and up to which index shard 0 was restored.
func MarkBegun(dir string, restored uint64) error {
	if err := WriteStarts(dir, 0); err != nil { // first: a folder that lacks it counts as an older build's
		return Wrap(dir, err)
	}
	return Wrap(dir, writeWhole(dir, begunTemp, begunFile, fmt.Appendf(nil, "restored %d\n", restored)))
}

// Begun reports whether the folder's first replicas were started.
func Begun(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, begunFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("data directory: %w", err)
	}
	return err == nil, nil
}

// RestoredIndex returns up to which index shard 0 was restored when the folder's replicas were begun.
func RestoredIndex(dir string) (index uint64, err error) {
	b, err := os.ReadFile(filepath.Join(dir, begunFile))
	if err != nil {
		return 0, fmt.Errorf("data directory: %w", err)
	}
	if _, err := fmt.Sscanf(string(b), "restored %d", &index); err != nil {
		return 0, fmt.Errorf("%w: %s", ErrDamaged, begunFile)
	}
	return index, nil
}

// ReadStarts returns the start counter of a folder; it is not known where an older build has written the folder.
func ReadStarts(dir string) (number uint64, known bool, err error) {
	b, err := os.ReadFile(filepath.Join(dir, startsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	if _, err := fmt.Sscanf(string(b), "%d\n", &number); err != nil {
		return 0, false, fmt.Errorf("%w: %s", ErrDamaged, startsFile)
	}
	return number, true, nil
}

// WriteStarts stores the start counter.
func WriteStarts(dir string, number uint64) error {
	return writeWhole(dir, startsTemp, startsFile, fmt.Appendf(nil, "%d\n", number))
}

// ReadResidency returns what WriteResidency has stored. It is not known in a new folder, or in one that only older builds have used.
func ReadResidency(dir string) (rules []byte, known bool) {
	rules, err := os.ReadFile(filepath.Join(dir, residencyFile))
	return rules, err == nil
}

// WriteResidency stores the encoded residency rules, unless the folder has them already.
func WriteResidency(dir string, rules []byte) error {
	if old, known := ReadResidency(dir); known && bytes.Equal(old, rules) {
		return nil
	}
	return Wrap(dir, writeWhole(dir, residencyTemp, residencyFile, rules))
}

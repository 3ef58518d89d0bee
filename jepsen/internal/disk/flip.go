package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// FlipByte inverts one byte in one of the files below dir whose path matches, and syncs it. It needs no Disk. It picks a byte
// that is not zero, since zeros may be space that holds no data yet.
func FlipByte(dir string, random *rand.Rand, match func(path string) bool) (path string, offset int64, err error) {
	var paths []string
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && match(path) {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil {
		return "", 0, err
	}
	for _, i := range random.Perm(len(paths)) {
		content, err := os.ReadFile(paths[i])
		if err != nil {
			return "", 0, err
		}
		if at, ok := pickNonZero(content, random); ok {
			return paths[i], at, writeByte(paths[i], at, ^content[at])
		}
	}
	return "", 0, fmt.Errorf("no matching file below %s holds data", dir)
}

func pickNonZero(content []byte, random *rand.Rand) (offset int64, ok bool) {
	seen := 0
	for i, b := range content {
		if b != 0 {
			seen++
			if random.IntN(seen) == 0 {
				offset = int64(i)
			}
		}
	}
	return offset, seen > 0
}

func writeByte(path string, offset int64, b byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte{b}, offset)
	return errors.Join(err, f.Sync(), f.Close())
}

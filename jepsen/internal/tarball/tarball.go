// Package tarball keeps the data directories of a deployment in one small file.
package tarball

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// Extension ends the name of an archive.
const Extension = ".tar.zst"

// window reaches back over the other replicas, whose files are nearly the same.
const window = 512 << 20

// Pack writes a directory into an archive.
func Pack(dir, archive string) error {
	var plain bytes.Buffer
	files := tar.NewWriter(&plain)
	err := EachFile(dir, func(name string, text []byte) error {
		if err := files.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(text))}); err != nil {
			return err
		}
		_, err := files.Write(text)
		return err
	})
	if err := errors.Join(err, files.Close()); err != nil {
		return err
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	// A frame that states its size needs no larger window from its reader.
	return os.WriteFile(archive, encoder.EncodeAll(plain.Bytes(), nil), 0o644)
}

// Unpack writes the files of an archive into a directory.
func Unpack(archive, dir string) error {
	packed, err := os.ReadFile(archive)
	if err != nil {
		return err
	}
	plain, err := zstd.NewReader(bytes.NewReader(packed), zstd.WithDecoderMaxWindow(window))
	if err != nil {
		return err
	}
	defer plain.Close()
	for files := tar.NewReader(plain); ; {
		header, err := files.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		text, err := io.ReadAll(files)
		if err != nil {
			return err
		}
		if err := WriteFile(dir, header.Name, text); err != nil {
			return err
		}
	}
}

// EachFile reads the regular files below a directory. It passes a directory as an empty file whose name ends with a slash.
func EachFile(dir string, f func(name string, text []byte) error) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return f(name+"/", nil)
		case !entry.Type().IsRegular(): // the socket of a UDF server
			return nil
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		return f(name, text)
	})
}

// WriteFile writes what EachFile has read. The zeros at the end of a preallocated log become a hole.
func WriteFile(dir, name string, text []byte) error {
	path := filepath.Join(dir, name)
	if strings.HasSuffix(name, "/") {
		return os.MkdirAll(path, 0o700)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(path, bytes.TrimRight(text, "\x00"), 0o600); err != nil {
		return err
	}
	return os.Truncate(path, int64(len(text)))
}

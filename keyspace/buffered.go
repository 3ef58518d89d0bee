package keyspace

import (
	"bufio"
	"errors"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// bufferedFS gathers the writes to the database's tables. The database's own buffer is smaller than a block, so each block
// would take two system calls.
type bufferedFS struct{ vfs.FS }

// Create implements vfs.FS. Tables are only appended to, and are read only after they are closed.
func (fs bufferedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := fs.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return file, err
	}
	return buffered(file), nil
}

// Unwrap implements vfs.FS.
func (fs bufferedFS) Unwrap() vfs.FS { return fs.FS }

var fileBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 128<<10) }}

// bufferedFile is a file that is appended to. Every kind of sync first empties its buffer.
type bufferedFile struct {
	vfs.File
	buffer *bufio.Writer // nil once closed
}

func buffered(file vfs.File) vfs.File {
	buffer := fileBuffers.Get().(*bufio.Writer)
	buffer.Reset(file)
	return &bufferedFile{file, buffer}
}

func (f *bufferedFile) Write(p []byte) (int, error) { return f.buffer.Write(p) }

func (f *bufferedFile) Sync() error { return errors.Join(f.buffer.Flush(), f.File.Sync()) }

func (f *bufferedFile) SyncData() error { return errors.Join(f.buffer.Flush(), f.File.SyncData()) }

func (f *bufferedFile) SyncTo(length int64) (fullSync bool, err error) {
	if err := f.buffer.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

func (f *bufferedFile) Close() (err error) {
	if f.buffer != nil {
		err = f.buffer.Flush()
		fileBuffers.Put(f.buffer)
		f.buffer = nil
	}
	return errors.Join(err, f.File.Close())
}

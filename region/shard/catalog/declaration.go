package catalog

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
)

// MaxDeclarations bounds the declarations of a deployment.
const MaxDeclarations = 2000

// Digest identifies the SQL of a declaration, or the file of a job. The zero Digest stands for none.
type Digest [32]byte

// DigestOf returns the Digest of a text, which may be empty.
func DigestOf(text []byte) Digest {
	if len(text) == 0 {
		return Digest{}
	}
	return sha256.Sum256(text)
}

// Declarations lists the names of the sources, views and functions that were created alone, in order.
func (r *Catalog) Declarations() []string { return lists.SortedKeys(r.declarations) }

// Declaration returns the SQL of one of them, or nil.
func (r *Catalog) Declaration(name string) []byte { return r.declarations[name] }

func (r *Catalog) enterDeclaration(e Entry) {
	next := map[string][]byte{}
	maps.Copy(next, r.declarations)
	if next[e.Name] = e.File; len(e.File) == 0 {
		delete(next, e.Name)
	}
	r.declarations = next
}

// Declare stores, replaces or drops a declaration, if that is still as its caller has seen it.
type Declare struct {
	Epoch    uint64 // of the owner
	Name     string
	SQL      []byte // empty to drop it
	Expected Digest
}

// AppendBody implements Body.
func (c *Declare) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(binary.AppendUvarint(b, c.Epoch), c.Name)
	return append(wire.AppendBytes(b, c.SQL), c.Expected[:]...)
}

// ReadBody implements Body.
func (c *Declare) ReadBody(r *Reader) {
	c.Epoch, c.Name, c.SQL, c.Expected = r.Uvarint(), r.Text(MaxName), r.Bytes(MaxFile), r.Take32()
}

// Prepare implements Command.
func (c *Declare) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *Declare) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry implements Command.
func (c *Declare) Entry(r *Catalog, _ Deployment) (Entry, error) {
	switch now := r.declarations[c.Name]; {
	case bytes.Equal(now, c.SQL):
		return Entry{}, NoChange{}
	case DigestOf(now) != c.Expected:
		return Entry{}, errors.New("another client has created, changed or dropped it meanwhile: try again")
	case now == nil && len(r.declarations) >= MaxDeclarations:
		return Entry{}, fmt.Errorf("the deployment has %d sources, views and functions, which is the limit: drop some", MaxDeclarations)
	}
	e := r.Next(c.Epoch, Declared)
	e.Name, e.File = c.Name, bytes.Clone(c.SQL)
	return e, nil
}

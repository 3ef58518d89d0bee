// Package rowid gives rows the keys that sinks and readers may see. An opaque id takes the place of all that a job's author has not
// selected. The package is pure.
//
// An id is the row's whole key, encrypted with a synthetic initialization vector as in RFC 5297: a MAC of the key, followed by the key
// under AES-CTR. So equal keys have equal ids in all regions, and nobody without the job's Secret can confirm a guess. A hash would
// do that too, but a repair must find the shard and the row of each id that it reads from a sink.
package rowid

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"hash"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Secret has the key of the cipher, and then that of the MAC. The catalog draws one for each job.
type Secret [32]byte

// String keeps the secret out of logs.
func (Secret) String() string { return "(secret)" }

const (
	macSize = 12   // the rest of a block counts the blocks
	padding = 0x80 // ends a key. Zeros fill its last block, so that an id tells its length only roughly

	// maxChunk bounds the memory that the keys of consecutive rows share, in items.
	maxChunk = 4 << 10
)

// Mask converts between the keys of a stage's rows and their public keys. It is not safe for concurrent use.
type Mask struct {
	stage  *plan.Stage
	secret Secret

	block           cipher.Block // nil until it is needed
	mac             hash.Hash
	counter, stream [aes.BlockSize]byte
	sum             [sha256.Size]byte
	scratch         []byte

	ids    []byte // the current chunks; see take
	values []crdt.Value
}

// NewMask returns the Mask of a stage, which must not be the result of plan.Stage.Public.
func NewMask(stage *plan.Stage, secret Secret) *Mask { return &Mask{stage: stage, secret: secret} }

// Key returns the values of a row's public key. They may share the texts of the row's own.
func (m *Mask) Key(row *rows.Row) []crdt.Value {
	if !m.stage.Opaque {
		return row.KeyValues
	}
	shown := m.stage.ShownMembers()
	key := take(&m.values, len(shown)+1)
	if row.Hidden && row.Start == row.End { // a sweep, whose key is all nulls
		return key
	}
	for i, member := range shown {
		key[i] = row.KeyValues[member]
	}
	key[len(shown)] = m.ID(row.Key)
	return key
}

// Apply gives some rows the values of their public keys. Their encoded keys stay, since shards and outlets go by those.
func (m *Mask) Apply(all []rows.Row) {
	for i := range all {
		all[i].KeyValues = m.Key(&all[i])
	}
}

// ID returns the id of an encoded key.
func (m *Mask) ID(key []byte) crdt.Value {
	sealed := append(append(append(m.scratch[:0], m.macOf(key)...), key...), padding)
	for (len(sealed)-macSize)%aes.BlockSize != 0 {
		sealed = append(sealed, 0)
	}
	m.crypt(sealed)
	m.scratch = sealed

	id := take(&m.ids, base64.RawURLEncoding.EncodedLen(len(sealed)))
	base64.RawURLEncoding.Encode(id, sealed)
	return record.Text(id)
}

// Reveal returns the key of the row that an encoded public key names. All generations of a job understand each other's ids, and a key
// without one is the row's own. The result is valid until the next call.
func (m *Mask) Reveal(public []byte) []byte {
	_, id := record.Cut(public)
	if key, ok := m.open(id); ok {
		return key
	}
	return public
}

// open returns the key in an id, and false for any other text.
func (m *Mask) open(id []byte) (key []byte, ok bool) {
	sealed, err := base64.RawURLEncoding.AppendDecode(m.scratch[:0], id)
	if err != nil || len(sealed)%aes.BlockSize != macSize {
		return nil, false
	}
	m.crypt(sealed)
	m.scratch = sealed

	key, ok = bytes.CutSuffix(bytes.TrimRight(sealed[macSize:], "\x00"), []byte{padding})
	return key, ok && hmac.Equal(m.macOf(key), sealed[:macSize])
}

func (m *Mask) macOf(key []byte) []byte {
	if m.mac == nil {
		m.mac = hmac.New(sha256.New, m.secret[aes.BlockSize:])
	}
	m.mac.Reset()
	m.mac.Write(key)
	return m.mac.Sum(m.sum[:0])[:macSize]
}

// crypt encrypts or decrypts the blocks after a MAC. cipher.NewCTR would allocate for each row.
func (m *Mask) crypt(sealed []byte) {
	if m.block == nil {
		m.block, _ = aes.NewCipher(m.secret[:aes.BlockSize]) // it fails only for another length
	}
	copy(m.counter[:], sealed[:macSize])
	for at := macSize; at < len(sealed); at += aes.BlockSize {
		binary.BigEndian.PutUint32(m.counter[macSize:], uint32(at/aes.BlockSize))
		m.block.Encrypt(m.stream[:], m.counter[:])
		subtle.XORBytes(sealed[at:], sealed[at:], m.stream[:])
	}
}

// take returns n items that are never handed out again. Chunks grow, since many Masks see only one row.
func take[T any](chunk *[]T, n int) []T {
	used := len(*chunk)
	if used+n > cap(*chunk) {
		*chunk, used = make([]T, 0, n+min(2*cap(*chunk), maxChunk)), 0
	}
	*chunk = (*chunk)[:used+n]
	return (*chunk)[used : used+n : used+n]
}

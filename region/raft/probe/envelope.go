package probe

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"
)

// An envelope carries a Packet or a DiskReport from a node that signs. Version 1:
//
//	4 bytes   "WSPM"
//	1         version
//	16        the beginning of the HMAC-SHA256 of the rest, by the sender's key
//	          the datagram
//
// A node makes its key when it starts, and the others ask for it over TLS. So there is no secret to hand out, and what was recorded
// before a start is of no use after it. Within one start, the datagram's sequence number makes a repetition void.
const (
	envelopeMagic = "WSPM"
	// EnvelopeVersion is the format version of envelopes.
	EnvelopeVersion = 1
	macSize         = 16
	envelopeHeader  = len(envelopeMagic) + 1 + macSize
	// KeySize is the length of a key in bytes.
	KeySize = 32

	// askEach is how long after one question for a node's key the next may follow; askWithin bounds a question.
	askEach   = 100 * time.Millisecond
	askWithin = 2 * time.Second
)

// errUnsigned says that a datagram lacks the signature of the node that it names, as far as that node's key is known.
var errUnsigned = errors.New("a health probe packet was ignored: the packet's signature is missing, or does not match the known key of the sending node")

func newKey() []byte {
	key := make([]byte, KeySize)
	rand.Read(key)
	return key
}

func macOf(key, datagram []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(datagram)
	return h.Sum(nil)[:macSize]
}

// sign returns a datagram in its envelope, or unchanged if there is no key.
func sign(key, datagram []byte) []byte {
	if key == nil {
		return datagram
	}
	out := append(make([]byte, 0, envelopeHeader+len(datagram)), envelopeMagic...)
	return append(append(append(out, EnvelopeVersion), macOf(key, datagram)...), datagram...)
}

// parseSigned returns the datagram in an envelope and its MAC. It returns anything else unchanged, without a MAC.
func parseSigned(raw []byte) (datagram, mac []byte, err error) {
	switch {
	case !bytes.HasPrefix(raw, []byte(envelopeMagic)):
		return raw, nil, nil
	case len(raw) < envelopeHeader:
		return nil, nil, ErrPacket
	case raw[len(envelopeMagic)] != EnvelopeVersion:
		return nil, nil, fmt.Errorf("%w: the packet's signature header has version %d, and this build supports %d. The packet is ignored; check that all nodes run the same version of watershed", ErrVersion, raw[len(envelopeMagic)], EnvelopeVersion)
	}
	return raw[envelopeHeader:], raw[envelopeHeader-macSize : envelopeHeader], nil
}

// keys holds the keys of the region's other nodes.
type keys struct {
	running sync.WaitGroup

	mu sync.Mutex
	of map[string]*peerKey
}

type peerKey struct {
	key    []byte // nil before the first answer
	asking bool
	asked  time.Time
	failed time.Time // when a datagram was last not signed with key
}

// awaitsKeyFor is how long after such a datagram the node may have started again, rather than be unreachable.
const awaitsKeyFor = time.Second

// Key returns the key that this node signs with, nil if it does not sign. The caller does not change it.
func (p *Prober) Key() []byte { return p.key }

// verify fails unless a node of the region has signed a datagram, if signatures are required. It then has that node asked for its
// key, as it may have started again. It does not wait.
func (p *Prober) verify(ctx context.Context, node string, datagram, mac []byte) error {
	if p.o.KeyOf == nil {
		return nil
	}
	if mac == nil {
		return errUnsigned
	}
	p.keys.mu.Lock()
	defer p.keys.mu.Unlock()
	k := p.keys.of[node]
	if k == nil {
		k = &peerKey{}
		p.keys.of[node] = k
	}
	if k.key != nil && hmac.Equal(mac, macOf(k.key, datagram)) {
		return nil
	}
	k.failed = time.Now()
	if !k.asking && time.Since(k.asked) >= askEach {
		k.asking = true
		p.keys.running.Go(func() { p.ask(ctx, node, k) })
	}
	return errUnsigned
}

func (p *Prober) ask(ctx context.Context, node string, k *peerKey) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	key, err := p.o.KeyOf(ctx, node)
	p.keys.mu.Lock()
	defer p.keys.mu.Unlock()
	k.asking, k.asked = false, time.Now()
	if err != nil {
		p.o.Logger.Debug("a node does not tell the key of its probes", "node", node, "error", err)
	} else if len(key) == KeySize {
		k.key = key
	}
}

// awaits reports whether a node's datagrams arrive with a key that is not known yet.
func (k *keys) awaits(now time.Time, node string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	peer := k.of[node]
	return peer != nil && now.Sub(peer.failed) < awaitsKeyFor
}

// forget drops the keys of nodes that keep does not name.
func (k *keys) forget(keep func(node string) bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.of, func(node string, _ *peerKey) bool { return !keep(node) })
}

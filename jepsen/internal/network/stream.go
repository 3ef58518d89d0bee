package network

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A direction of a stream holds back at most maxChunks of chunkSize. Then it stops reading, and the sender waits.
	chunkSize = 16 << 10
	maxChunks = 256
	// retransmissionTimeout is how long a lost chunk stalls its stream: the least that Linux waits.
	retransmissionTimeout = 200 * time.Millisecond
	// connectTimeout is how long a new connection waits for a link that drops: about as long as Linux repeats a SYN.
	connectTimeout = 2 * time.Minute
)

// streams forwards TCP connections, and does to their bytes what a link would do to their packets.
type streams struct {
	life  *lifetime
	links *links

	mu   sync.Mutex
	open map[*stream]bool
}

func newStreams(life *lifetime, links *links) *streams {
	return &streams{life: life, links: links, open: map[*stream]bool{}}
}

// serve forwards the connections of l to their targets. route tells a connection's target, and between which hosts it runs.
func (s *streams) serve(l net.Listener, route func(peer netip.AddrPort) (target string, d direction)) {
	s.life.own(l)
	s.life.wg.Go(func() {
		for s.life.ctx.Err() == nil {
			conn, err := l.Accept()
			if err != nil { // closed, or out of files for now
				waitUntil(s.life.ctx, time.Now().Add(10*time.Millisecond))
				continue
			}
			s.life.wg.Go(func() {
				target, d := route(conn.RemoteAddr().(*net.TCPAddr).AddrPort())
				s.forward(conn.(*net.TCPConn), target, d)
			})
		}
	})
}

func (s *streams) hang(i *Impairment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for st := range s.open {
		if i.joins(st.dialled) {
			st.hung.Store(i)
		}
	}
}

func (s *streams) forward(dialler *net.TCPConn, target string, d direction) {
	st := &stream{links: s.links, dialled: d}
	st.ctx, st.abort = context.WithCancel(s.life.ctx)
	defer st.abort()
	defer st.adopt(dialler)()
	s.mu.Lock()
	s.open[st] = true
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.open, st)
	}()

	giveUp := time.AfterFunc(connectTimeout, st.abort)
	connected := st.handshake(d) && st.handshake(d.reverse())
	giveUp.Stop()
	if !connected {
		return
	}
	conn, err := new(net.Dialer).DialContext(st.ctx, "tcp", target)
	if err != nil {
		st.abort()
		return
	}
	server := conn.(*net.TCPConn)
	defer st.adopt(server)()
	var wg sync.WaitGroup
	wg.Go(func() { st.copy(d.reverse(), server, dialler) })
	st.copy(d, dialler, server)
	wg.Wait()
}

// A stream is one forwarded connection.
type stream struct {
	links   *links
	dialled direction
	hung    atomic.Pointer[Impairment]
	ctx     context.Context
	abort   context.CancelFunc // resets both ends
}

// A chunk is what one read has returned: bytes, or the error that ends them.
type chunk struct {
	due  time.Time
	data []byte
	err  error
}

// adopt resets conn when the stream is aborted. The function that it returns closes conn.
func (st *stream) adopt(conn *net.TCPConn) (release func()) {
	closeConn := func() {
		if st.ctx.Err() != nil {
			_ = conn.SetLinger(0)
		}
		_ = conn.Close()
	}
	stop := context.AfterFunc(st.ctx, closeConn)
	return func() {
		stop()
		closeConn()
	}
}

// handshake takes as long as the first packet of a direction would.
func (st *stream) handshake(d direction) bool {
	return st.pass(d) && waitUntil(st.ctx, st.depart(d, 0))
}

// pass waits while d drops. It reports false if the stream is aborted, which it does itself if the link resets.
func (st *stream) pass(d direction) bool {
	for st.ctx.Err() == nil {
		c := st.links.current.Load()
		if !c.hit(d, drops) {
			// The reverse direction would carry the acknowledgement.
			if st.hung.Load() != nil || !c.hit(d, resets) && !c.hit(d.reverse(), resets) {
				return true
			}
			st.abort()
		}
		select {
		case <-c.outdated:
		case <-st.ctx.Done():
		}
	}
	return false
}

// depart waits for the bandwidth that size bytes need, and returns when they arrive.
func (st *stream) depart(d direction, size int) time.Time {
	now := time.Now()
	f := st.links.current.Load().shape(d, size, true, now)
	waitUntil(st.ctx, now.Add(f.backlog))
	if f.lost {
		f.delay += retransmissionTimeout
	}
	return now.Add(f.backlog + f.delay)
}

// copy carries one direction to its end. While the link is sound it writes what it reads. Otherwise a second goroutine writes, so
// that the delays of chunks overlap.
func (st *stream) copy(d direction, src, dst *net.TCPConn) {
	var (
		late    chan chunk
		waiting atomic.Int32
		writer  sync.WaitGroup
	)
	defer writer.Wait()
	buf := make([]byte, chunkSize)
	see := st.links.watcher(d)
	for {
		n, err := src.Read(buf)
		if see != nil {
			see(buf[:n])
		}
		if waiting.Load() == 0 && len(st.links.current.Load().of[d]) == 0 {
			st.deliver(d, chunk{data: buf[:n], err: err}, dst)
		} else {
			if late == nil {
				late = make(chan chunk, maxChunks)
				defer close(late)
				writer.Go(func() {
					for c := range late {
						waitUntil(st.ctx, c.due)
						st.deliver(d, c, dst)
						waiting.Add(-1)
					}
				})
			}
			waiting.Add(1)
			late <- chunk{st.depart(d, n), bytes.Clone(buf[:n]), err}
		}
		if err != nil {
			return
		}
	}
}

func (st *stream) deliver(d direction, c chunk, dst *net.TCPConn) {
	if !st.pass(d) {
		return
	}
	if i := st.hung.Load(); i != nil {
		i.hits.Add(1)
		return
	}
	switch {
	case c.err == nil:
		if _, err := dst.Write(c.data); err != nil && st.pass(d.reverse()) { // the reset travels back
			st.abort()
		}
	case errors.Is(c.err, io.EOF):
		_ = dst.CloseWrite()
	default:
		st.abort()
	}
}

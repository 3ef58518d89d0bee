// Package budget counts what caches, views and buffers hold against memory that they share.
package budget

// Memory is a number of bytes that many share. It is safe for concurrent use.
type Memory interface {
	// Take reserves bytes, or fails at once.
	Take(bytes int64) error
	// Charge reserves bytes even if they don't fit. Take then fails until enough is given back.
	Charge(bytes int64)
	Give(bytes int64)
	Most() int64
}

// Reservation is one holder's part of a Memory. It must be released, and is not safe for concurrent use.
type Reservation struct {
	of    Memory
	bytes int64
}

// In returns an empty Reservation. In a nil Memory it always has room, as the zero Reservation does.
func In(m Memory) Reservation { return Reservation{of: m} }

// Bytes returns its size.
func (r *Reservation) Bytes() int64 { return r.bytes }

// Resize sets its size. If there is no room to grow, it changes nothing and returns false.
func (r *Reservation) Resize(bytes int64) bool {
	switch {
	case r.of == nil || bytes == r.bytes:
	case bytes < r.bytes:
		r.of.Give(r.bytes - bytes)
	case bytes > r.of.Most() || r.of.Take(bytes-r.bytes) != nil:
		return false
	}
	r.bytes = bytes
	return true
}

// page is the unit in which Hold counts, so that a call for each key seldom touches the shared Memory.
const page = 4 << 10

// Hold sets its size to bytes that the holder can't do without, rounded up. It never fails or waits: other holders get less instead.
func (r *Reservation) Hold(bytes int) {
	size := int64(bytes+page-1) / page * page
	if r.of != nil && size > r.bytes {
		r.of.Charge(size - r.bytes)
		r.bytes = size
	}
	r.Resize(size)
}

// Insist is Hold, and reports whether there was room to grow. Without room the holder should need less next time.
func (r *Reservation) Insist(bytes int) (fitted bool) {
	fitted = r.Resize(int64(bytes))
	r.Hold(bytes)
	return fitted
}

// Grow adds bytes, and reports whether there was room.
func (r *Reservation) Grow(bytes int) bool { return r.Resize(r.bytes + int64(bytes)) }

// Shrink gives bytes back.
func (r *Reservation) Shrink(bytes int) { r.Resize(r.bytes - int64(bytes)) }

// Release gives all back. The Reservation can grow again.
func (r *Reservation) Release() { r.Resize(0) }

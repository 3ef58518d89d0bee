// Package shardtest stands in for a shard's machine in the tests of rooms that hold a part of its state.
package shardtest

import (
	"fmt"
	"maps"
	"testing"
)

// Shard keeps the small values that commands write, and how the last one ended.
type Shard struct {
	T      testing.TB
	Values map[string]string
	Ended  string // "" for applied, "duplicate", or the reason of a refusal
}

// New returns a Shard without values.
func New(t testing.TB) *Shard { return &Shard{T: t, Values: map[string]string{}} }

// Get returns a value.
func (s *Shard) Get(key []byte) ([]byte, bool) {
	value, ok := s.Values[string(key)]
	return []byte(value), ok
}

// Set replaces or, with nil, removes a value.
func (s *Shard) Set(key, value []byte) {
	s.Values[string(key)] = string(value)
	if value == nil {
		delete(s.Values, string(key))
	}
}

// Clear removes the values in [from, to).
func (s *Shard) Clear(from, to []byte) {
	maps.DeleteFunc(s.Values, func(key, _ string) bool { return key >= string(from) && key < string(to) })
}

// Fail fails the test.
func (s *Shard) Fail(err error) { s.T.Error(err) }

// Duplicate ends a command.
func (s *Shard) Duplicate(string, ...any) { s.Ended = "duplicate" }

// Refuse ends a command.
func (s *Shard) Refuse(reason string, args ...any) { s.Ended = fmt.Sprintf(reason, args...) }

// Malformed ends a command.
func (s *Shard) Malformed(reason string, args ...any) { s.Refuse(reason, args...) }

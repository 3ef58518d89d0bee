// Package marks looks for marked values wherever a deployment sends or keeps anything. It undoes the framing and the compression of
// HTTP/2, Pebble and Kafka first. Within those, Watershed writes a text as it is.
package marks

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
)

// Mark is a text that a test puts into records.
type Mark struct {
	Label  string // letters
	Region string // where the records are written
}

// String returns the mark as it stands in a record. No escaping changes it.
func (m Mark) String() string { return opening + m.Label + "." + m.Region + "~" }

const (
	opening = "~mark."
	longest = 128 // bytes of a mark
)

var pattern = regexp.MustCompile(regexp.QuoteMeta(opening) + `([a-z]{1,32})\.([a-z0-9-]{1,63})~`)

// Kind is a kind of place.
type Kind string

// The kinds of places.
const (
	Messages Kind = "messages from other regions"
	RaftLogs Kind = "Raft logs"
	Stores   Kind = "stores"
	Files    Kind = "other files"
	Kafka    Kind = "Kafka"
	Bucket   Kind = "bucket"
)

// Place is where marks are looked for.
type Place struct {
	Region string
	Kind   Kind
}

// Find is a mark in a place.
type Find struct {
	Mark  Mark
	Place Place
}

// Search gathers finds. The zero Search has none. It is safe for concurrent use.
type Search struct {
	mu    sync.Mutex
	first map[Find]string // what held it
}

// look searches some decoded bytes. what names them.
func (s *Search) look(at Place, what string, data []byte) {
	if !bytes.Contains(data, []byte(opening)) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first == nil {
		s.first = map[Find]string{}
	}
	for _, m := range pattern.FindAllSubmatchIndex(data, -1) {
		f := Find{Mark{string(data[m[2]:m[3]]), string(data[m[4]:m[5]])}, at}
		if s.first[f] == "" {
			s.first[f] = fmt.Sprintf("%s: %q", what, data[max(m[0]-longest, 0):m[1]])
		}
	}
}

// Abroad describes where marks with a label were found outside their regions, in places of some kinds or, with none, of all.
func (s *Search) Abroad(label string, kinds ...Kind) (lines []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range slices.SortedFunc(maps.Keys(s.first), func(a, b Find) int { return cmp.Compare(s.first[a], s.first[b]) }) {
		if f.Mark.Label == label && f.Mark.Region != f.Place.Region && (len(kinds) == 0 || slices.Contains(kinds, f.Place.Kind)) {
			lines = append(lines, fmt.Sprintf("a value of %s is in the %s of %s, in %s", f.Mark.Region, f.Place.Kind, f.Place.Region, s.first[f]))
		}
	}
	return lines
}

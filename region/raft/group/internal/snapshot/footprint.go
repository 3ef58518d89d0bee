package snapshot

import (
	"fmt"
	"strings"
	"time"
)

// Footprint is what a snapshot keeps on the disk. Nobody may modify it.
type Footprint struct {
	Tables map[string]int64 // their sizes, by name
	Bytes  int64            // of them all
	Made   time.Time
	id     string
}

// Footprint returns that of the newest snapshot, which is empty if there is none. It first removes older ones that were still being sent
// when they were replaced.
func (s *Store) Footprint() (Footprint, error) {
	if err := s.reap(); err != nil {
		return Footprint{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.ids()
	if err != nil || len(ids) == 0 {
		return Footprint{}, err
	}
	if s.mu.footprint.id == ids[0] {
		return s.mu.footprint, nil
	}
	meta, err := s.meta(ids[0])
	if err != nil {
		return Footprint{}, err
	}
	var term, index, made uint64
	_, _ = fmt.Sscanf(ids[0], "%x-%x-%x", &term, &index, &made) // a snapshot without a time counts as old
	f := Footprint{Tables: map[string]int64{}, Made: time.Unix(0, int64(made)), id: ids[0]}
	for _, file := range meta.known() {
		if strings.HasSuffix(file.Name, ".sst") {
			f.Tables[file.Name] = file.Size
			f.Bytes += file.Size
		}
	}
	s.mu.footprint = f
	return f, nil
}

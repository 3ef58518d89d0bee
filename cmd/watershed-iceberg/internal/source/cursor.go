package source

import (
	"encoding/json"
	"fmt"
	"maps"
)

// cursorVersion is the version of a cursor's text.
const cursorVersion = 1

// Cursor says which files a table has. Several sources can share one.
type Cursor struct {
	Version int `json:"version"`
	// Writers are the outlets of files sinks, by SHARD-WRITER.
	Writers map[string]Writer `json:"writers,omitempty"`
	// Partitions has the offset at which the next file of an archive begins, by REGION/TOPIC/TOPIC-ID/PARTITION.
	Partitions map[string]int64 `json:"partitions,omitempty"`
	// Layouts has a copy of the layout of each sink's path, by Writer.Place.
	Layouts map[uint32]string `json:"layouts,omitempty"`
}

// Writer is how far the manifests of an outlet are committed.
type Writer struct {
	Last  uint64 `json:"last"`  // the highest number
	At    int64  `json:"at"`    // when that was committed, in Unix seconds
	Place uint32 `json:"place"` // the checksum of its path's URL: only a committer of that path can tell when to forget it
}

// ParseCursor reads what String wrote.
func ParseCursor(text string) (c Cursor, err error) {
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return Cursor{}, fmt.Errorf("the record of added files is damaged: %w", err)
	}
	if c.Version != cursorVersion {
		return Cursor{}, fmt.Errorf("the record of which files were added to the Iceberg table has format version %d, and this build supports only version %d: upgrade watershed-iceberg", c.Version, cursorVersion)
	}
	return c, nil
}

// String returns the cursor as JSON.
func (c Cursor) String() string {
	c.Version = cursorVersion
	text, _ := json.Marshal(c) // it has only numbers and strings
	return string(text)
}

// clone returns a copy that can be changed.
func (c Cursor) clone() Cursor {
	next := Cursor{Writers: map[string]Writer{}, Partitions: map[string]int64{}, Layouts: map[uint32]string{}}
	maps.Copy(next.Layouts, c.Layouts)
	maps.Copy(next.Writers, c.Writers)
	maps.Copy(next.Partitions, c.Partitions)
	return next
}

// has reports whether the table has files of a sink's path. The writer of a path's last commit is never forgotten.
func (c Cursor) has(place uint32) bool {
	for _, w := range c.Writers {
		if w.Place == place {
			return true
		}
	}
	return false
}

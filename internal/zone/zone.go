// Package zone embeds the time zone database, so that a zone means the same on every machine. It never reads the system's
// zone files.
package zone

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
)

// database is what Go distributes as lib/time/zoneinfo.zip, public domain: a compiled file for each zone.
//
//go:embed 2025c.zip
var database []byte

var files = sync.OnceValue(func() map[string]*zip.File {
	r, err := zip.NewReader(bytes.NewReader(database), int64(len(database)))
	if err != nil {
		panic(fmt.Sprintf("zone: the embedded database: %v", err))
	}
	all := make(map[string]*zip.File, len(r.File))
	for _, f := range r.File {
		if !strings.HasSuffix(f.Name, "/") {
			all[f.Name] = f
		}
	}
	return all
})

// Load returns the zone of that name, such as Europe/Zurich.
func Load(name string) (*time.Location, error) {
	if name == "" || name == "UTC" {
		return time.UTC, nil
	}
	f, ok := files()[name]
	if !ok {
		return nil, fmt.Errorf("the time zone database has no %q", name)
	}
	r, err := f.Open()
	if err != nil {
		return nil, fmt.Errorf("time zone %s: %w", name, err)
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("time zone %s: %w", name, err)
	}
	return time.LoadLocationFromTZData(name, data)
}

// byLowerName has a function that loads each zone once.
var byLowerName = sync.OnceValue(func() map[string]func() (*time.Location, error) {
	all := map[string]func() (*time.Location, error){}
	for name := range files() {
		all[strings.ToLower(name)] = sync.OnceValues(func() (*time.Location, error) { return Load(name) })
	}
	return all
})

// maxName is longer than the name of any zone.
const maxName = 64

// Find returns the zone of a name in any letter case, or nil. Unlike Load, it is cheap enough for each record.
func Find(name string) *time.Location {
	if len(name) > maxName {
		return nil
	}
	load := byLowerName()[strings.ToLower(name)]
	if load == nil {
		return nil
	}
	z, _ := load() // the embedded database is whole
	return z
}

// Known reports whether the database has a zone of that name.
func Known(name string) bool { return name == "UTC" || files()[name] != nil }

// Names lists the zones, sorted.
func Names() []string {
	var names []string
	for name := range files() {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

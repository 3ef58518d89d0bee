package group

import (
	"maps"

	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// Formats returns the versions of what this package writes to disks and connections, by name.
func Formats() map[string]int {
	all := store.Formats()
	maps.Copy(all, transport.Formats())
	maps.Copy(all, snapshot.Formats())
	return all
}

package checkpoint

import (
	"fmt"
	"strconv"
	"strings"
)

const (
	// FormatVersion is the version of the format of everything below a prefix.
	FormatVersion = 1
	// ManifestVersion takes its place in a manifest that may contain files.
	ManifestVersion = 2
)

// Limits for what is read back.
const (
	maxManifest = 24 << 20 // bytes of a shard's manifest: about 190,000 files
	maxSmall    = 4 << 20  // bytes of everything else
	maxShards   = 1 << 10
	maxName     = 255 // bytes of a file's name
)

// Keys, relative to the prefix:
//
//	identity.json                                     whose prefix it is
//	REGION/identity.json                              which incarnation of the region writes
//	REGION/uploaders.json                             which node uploads which shard
//	REGION/shards/NNNN/tables/SHA256                  contents of files, by checksum
//	REGION/shards/NNNN/manifests/NUMBER.json          a shard's checkpoint: its files
//	REGION/checkpoints/ID.json                        a cut: a manifest of each shard
//	REGION/savepoints/NAME.json                       a cut that is kept until it is deleted
//	REGION/restores/MEMBER.json                       the cut that a new incarnation begins with
const identityKey = "identity.json"

// conditionsPrefix begins the keys of objects that test a store before the prefix is claimed. They are removed at once.
const conditionsPrefix = "conditions/"

const suffix = ".json"

// keyLayout builds the keys of a region.
type keyLayout string

func (p keyLayout) identity() string { return string(p) + "/identity.json" }

func (p keyLayout) uploaders() string { return string(p) + "/uploaders.json" }

func (p keyLayout) shard(n int) string { return fmt.Sprintf("%s/shards/%04d/", p, n) }

func (p keyLayout) tables(n int) string { return p.shard(n) + "tables/" }

func (p keyLayout) manifests(n int) string { return p.shard(n) + "manifests/" }

func (p keyLayout) manifest(n int, number uint64) string {
	return fmt.Sprintf("%s%020d%s", p.manifests(n), number, suffix)
}

func (p keyLayout) checkpoints() string { return string(p) + "/checkpoints/" }

func (p keyLayout) checkpoint(id uint64) string {
	return fmt.Sprintf("%s%020d%s", p.checkpoints(), id, suffix)
}

func (p keyLayout) savepoints() string { return string(p) + "/savepoints/" }

func (p keyLayout) savepoint(name string) string { return p.savepoints() + name + suffix }

func (p keyLayout) restores() string { return string(p) + "/restores/" }

func (p keyLayout) restore(member uint16) string {
	return fmt.Sprintf("%s%05d%s", p.restores(), member, suffix)
}

// numberOf returns the number at the end of a key below prefix.
func numberOf(key, prefix string) (uint64, bool) {
	digits, ok := strings.CutSuffix(strings.TrimPrefix(key, prefix), suffix)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, err == nil
}

// ValidName reports whether a savepoint can have a name: a letter, then letters, digits, dots, dashes and underscores, at most
// 63 in all. Numbers are reserved for checkpoints.
func ValidName(name string) bool {
	for i, r := range name {
		letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
		if !letter && (i == 0 || (r < '0' || r > '9') && r != '.' && r != '-' && r != '_') {
			return false
		}
	}
	return name != "" && len(name) <= 63 && name != Latest
}

// Latest names the newest checkpoint.
const Latest = "latest"

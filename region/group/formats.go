package group

import "maps"

// Formats returns the versions of what this package writes to disks and connections, by name.
func Formats() map[string]int {
	all := storeFormats()
	maps.Copy(all, transportFormats())
	maps.Copy(all, snapshotFormats())
	return all
}

package network

import "slices"

// ports lists what each host listens on, in the order of Host.Port.
type ports[T comparable] map[string][]T

// counterpart returns the port of another host that stands for a host's port. It returns the zero T if there is none.
func (p ports[T]) counterpart(host string, port T, other string) (found T) {
	if other == host {
		return port
	}
	if i := slices.Index(p[host], port); i >= 0 && i < len(p[other]) {
		found = p[other][i]
	}
	return found
}

//go:build !unix

package limit

import "math"

// StatFS reports unlimited space: it is not implemented on this system.
func StatFS(string) (Space, error) { return Space{math.MaxInt64, math.MaxInt64}, nil }

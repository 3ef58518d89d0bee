//go:build !linux

package network

import "errors"

func newNamespaces(*lifetime, *links) (carrier, error) {
	return nil, errors.New("only Linux has them")
}

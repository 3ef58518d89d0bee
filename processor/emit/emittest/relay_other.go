//go:build !linux

package emittest

import (
	"errors"
	"net"
)

func dropPackets(net.Conn) error { return errors.ErrUnsupported }

//go:build !linux

package disk

import "errors"

func (d *Disk) mount() error { return errors.New("it needs Linux") }

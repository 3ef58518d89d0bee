//go:build !linux || !amd64

package skew

import (
	"errors"
	"time"
)

var errPlatform = errors.New("it needs Linux on amd64")

func probe() error { return errPlatform }

func checkChild(int) error { return errPlatform }

func set(int, time.Duration, float64) error { return errPlatform }

//go:build !linux

package sandbox

import "syscall"

const canIsolate = false

func isolate(*syscall.SysProcAttr, bool) {}

func enter() error { return nil }

// Command watershed is all of Watershed in one binary.
//
// This package only assembles the tree of commands. Each family of commands is a package in internal/commands, and none of them
// imports another: what they share is in internal/cli and the packages beside it. Tests that run a command line are in this
// folder, so that they link as one binary.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// release is the name of a released build, such as v1.2.0: deploy/release.sh sets it. Other builds have the module's version.
var release string

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := execute(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

// Command watershed is all of Watershed in one binary. Each of its commands has a file in this folder.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := execute(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

// release is the name of a released build, such as v1.2.0: deploy/release.sh sets it. Other builds have the module's version.
var release string

package main

import (
	"os"
	"os/signal"
	"syscall"
)

// ignoreSIGPIPE makes the process continue when nobody reads its output any more, for example because a log shipper died.
// Writes then fail instead of ending the process. Commands that only print should end. Child processes are not affected.
func ignoreSIGPIPE() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

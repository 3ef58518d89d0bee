package daemon

import (
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/region/base/config"
)

// NewLogger returns a logger as a configuration describes it.
func NewLogger(name string, c config.Log, w io.Writer) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{Name: name, Level: hclog.LevelFromString(c.Level), JSONFormat: c.Format == "json", Output: w})
}

// SetPrivateUmask makes all files and folders that this process creates private to its user, including those of libraries.
func SetPrivateUmask() { syscall.Umask(0o077) }

// IgnoreSIGPIPE makes the process continue when nobody reads its output any more, for example because a log shipper died.
// Writes then fail instead of ending the process. Commands that only print should end. Child processes are not affected.
func IgnoreSIGPIPE() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

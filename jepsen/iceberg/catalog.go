// Package iceberg runs Apache Iceberg's own REST catalog for tests, fetched by Maven. It can be killed and started again on its
// data. catalog.sh beside it does the same by hand.
package iceberg

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

//go:embed catalog.sh Catalog.java pom.xml
var files embed.FS

// Fetch fetches the catalog unless it is on this machine already. It needs a JDK and Maven.
func Fetch(ctx context.Context) error { return child.RunScript(ctx, files, "catalog.sh", "fetch") }

// Catalog is a catalog, or what is left of it after Kill. It is not safe for concurrent use.
type Catalog struct {
	dir     string
	port    int
	process *child.Process
}

// NewCatalog returns a catalog that does not run yet. It keeps its tables in a new folder.
func NewCatalog(dir string) (*Catalog, error) {
	number, err := port.Reserve()
	return &Catalog{dir: dir, port: number}, errors.Join(err, os.CopyFS(dir, files))
}

// Addr returns HOST:PORT.
func (c *Catalog) Addr() string { return port.Address(c.port) }

// Run starts the catalog unless it runs, and waits until it listens.
func (c *Catalog) Run(ctx context.Context) (err error) {
	if c.process != nil && !c.process.Ended() {
		return nil
	}
	cmd, said := exec.Command("bash", filepath.Join(c.dir, "catalog.sh"), "run", strconv.Itoa(c.port), c.dir), new(child.Tail)
	cmd.Stdout, cmd.Stderr = said, said
	c.process, err = child.Start(cmd)
	if err != nil {
		return err
	}
	for !strings.Contains(said.String(), "http://"+c.Addr()) {
		if c.process.Ended() || !clock.Sleep(ctx, 50*time.Millisecond) {
			return fmt.Errorf("the catalog does not start: %s", said)
		}
	}
	return nil
}

// Kill ends the catalog as kill -9 does. It may be called twice.
func (c *Catalog) Kill() {
	if c.process != nil {
		c.process.Kill()
	}
}

package iceberg

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"

	"github.com/watershed-db/watershed/jepsen/child"
)

// Committer is the program that adds files to tables.
const Committer = "watershed-iceberg"

// FindCommitter fails unless the Committer is on the PATH.
func FindCommitter() error {
	if _, err := exec.LookPath(Committer); err != nil {
		return fmt.Errorf("%s is not on the PATH: run `go install -C cmd/%[1]s`", Committer)
	}
	return nil
}

// Lake is a catalog and the committers of its tables. Kill and Run must not be called at the same time.
type Lake struct {
	Catalog *Catalog
	URL     string // at which the others reach the catalog

	mu         sync.Mutex
	committers []*committer
	kills      int
}

type committer struct {
	args    []string
	process *child.Process // nil after a kill
	said    child.Tail
}

// Commit starts a committer that fills a table from the path of a files sink.
func (l *Lake) Commit(path, table string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.committers = append(l.committers, &committer{args: []string{"commit", "--files", path, "--catalog", l.URL, "--table", table, "--every", "1s"}})
	return l.startLocked()
}

func (l *Lake) startLocked() (err error) {
	for _, c := range l.committers {
		if c.process == nil && err == nil {
			cmd := exec.Command(Committer, c.args...)
			cmd.Stdout, cmd.Stderr = &c.said, &c.said
			c.process, err = child.Start(cmd)
		}
	}
	return err
}

// Err says which committers have ended without a kill.
func (l *Lake) Err() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.committers {
		if c.process != nil && c.process.Ended() {
			err = errors.Join(err, fmt.Errorf("a committer has ended by itself: %s", &c.said))
		}
	}
	return err
}

// Kill ends, in turn, the catalog, the committers, and all of them, as kill -9 does.
func (l *Lake) Kill() {
	if l.kills%3 != 1 {
		l.Catalog.Kill()
	}
	if l.kills%3 != 0 {
		l.killCommitters()
	}
	l.kills++
}

func (l *Lake) killCommitters() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.committers {
		if c.process != nil && !c.process.Ended() {
			c.process.Kill()
			c.process = nil
		}
	}
}

// Run starts what was killed. The committers begin before the catalog answers.
func (l *Lake) Run(ctx context.Context) error {
	l.mu.Lock()
	err := l.startLocked()
	l.mu.Unlock()
	return errors.Join(err, l.Catalog.Run(ctx))
}

// Close ends all processes.
func (l *Lake) Close() {
	l.killCommitters()
	l.Catalog.Kill()
}

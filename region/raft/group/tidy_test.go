package group

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// forgetful is a Machine that keeps no command. Its checkpoints have a table of some size, whose name is that size.
type forgetful struct {
	index, table atomic.Uint64
}

func (m *forgetful) Apply(index uint64, command []byte) any {
	m.index.Store(index)
	return "applied " + string(command)
}

func (m *forgetful) AppliedIndex() uint64 { return m.index.Load() }
func (m *forgetful) Restore(string) error { return fs.ErrInvalid }

func (m *forgetful) Tables() ([]string, error) {
	return []string{fmt.Sprint(m.table.Load(), ".sst")}, nil
}

func (m *forgetful) Checkpoint(dir string) (uint64, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return 0, err
	}
	size := m.table.Load()
	return m.AppliedIndex(), os.WriteFile(filepath.Join(dir, fmt.Sprint(size, ".sst")), make([]byte, size), 0o644)
}

// forgetfulCluster returns a cluster of such machines that looks for waste all the time.
func forgetfulCluster(t *testing.T, size int, adjust func(*Config)) *cluster {
	c := newCluster(t, size, func(cfg *Config) {
		cfg.tidyEvery, cfg.LogMemory = 20*time.Millisecond, 1<<20
		adjust(cfg)
	})
	for i := range c.nodes {
		c.forget(i)
	}
	return c
}

// forget replaces a node's machine with a forgetful one.
func (c *cluster) forget(i int) {
	n := c.nodes[i]
	err := n.group.halt(false)
	if err == nil {
		n.group, err = n.host.Start(testShard, new(forgetful))
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// files returns the bytes in a folder of all nodes, and whether they have some text.
func (c *cluster) files(folder, text string) (size int, has bool) {
	for _, cfg := range c.configs {
		_ = filepath.WalkDir(filepath.Join(cfg.Dir, folder), func(path string, _ fs.DirEntry, _ error) error {
			content, _ := os.ReadFile(path) // files go meanwhile
			size, has = size+len(content), has || bytes.Contains(content, []byte(text))
			return nil
		})
	}
	return size, has
}

func TestAnIdleLogOfLargeEntriesShrinksToItsBound(t *testing.T) {
	const keep, size = 2 << 20, 1 << 20
	c := forgetfulCluster(t, 1, func(cfg *Config) { cfg.TrailingBytes = keep })
	for range 30 {
		c.propose(strings.Repeat("x", size))
	}
	c.await("a short log", func() bool {
		used, _ := c.files("log", "")
		return used <= keep+minWaste+9<<20 // and one segment
	})
	if first, last := c.nodes[0].group.LogBounds(); last-first+1 < keep/size {
		t.Errorf("the log has only the entries %d to %d", first, last)
	}
}

func TestAnIdleGroupReplacesASnapshotThatHoldsDeletedTables(t *testing.T) {
	c := forgetfulCluster(t, 1, func(*Config) {})
	g := c.nodes[0].group
	m := g.fsm.machine.(*forgetful)
	m.table.Store(2 * minWaste)
	c.propose("add")
	if err := g.Snapshot(); err != nil {
		t.Fatal(err)
	}
	if w, err := g.findWaste(time.Now()); err != nil || w.isDue(&g.host.cfg) {
		t.Errorf("a snapshot of the live tables has the waste %+v: %v", w, err)
	}
	m.table.Store(1)
	c.await("a small snapshot", func() bool {
		used, _ := c.files("groups", "")
		return used < 1<<20
	})
}

func TestOldEntriesLeaveTheDisksOfAllMembersOfAnIdleGroup(t *testing.T) {
	const secret = "Ana.Lima@example.com"
	c := forgetfulCluster(t, 3, func(cfg *Config) { cfg.TrailingAge = 2 * time.Second })
	c.propose(strings.Repeat(" ", 2000) + secret) // later writes to a reused file do not reach it
	c.propose(strings.Repeat(" ", 100<<10) + secret)
	if _, has := c.files("log", secret); !has {
		t.Fatal("the logs lack the entries")
	}
	c.await("their erasure", func() bool {
		_, has := c.files("", secret)
		return !has
	})
	c.propose("goes on")
}

// messages is a pipeline that remembers what it is given.
type messages struct {
	raft.AppendPipeline
	sent []*raft.AppendEntriesRequest
}

func (p *messages) AppendEntries(args *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.sent = append(p.sent, args)
	return nil, nil
}

func TestAFollowerGetsLargeEntriesInBoundedMessages(t *testing.T) {
	const entries, size = 12, 1 << 20
	c := forgetfulCluster(t, 3, func(*Config) {})
	first := c.propose("first")
	behind := (c.leader() + 1) % 3
	c.kill(behind)
	var last uint64
	for range entries {
		last = c.propose(strings.Repeat("x", size))
	}
	g, out, request := c.nodes[c.leader()].group, new(messages), &raft.AppendEntriesRequest{PrevLogEntry: first}
	log, held := unreadLog{observedLog{markedLog{termFirstLog{countedLog: countedLog{ShardLog: g.log}}, &g.catchUp.endMarker}, g}}, 0
	for index := first + 1; index <= last; index++ {
		entry := new(raft.Log)
		if err := log.GetLog(index, entry); err != nil {
			t.Fatal(err)
		}
		request.Entries, held = append(request.Entries, entry), held+len(entry.Data)
	}
	if _, err := (dividingPipeline{out, g.log}).AppendEntries(request, nil); err != nil || held > messageBytes {
		t.Fatalf("Raft holds %d bytes: %v", held, err)
	}
	next := first + 1
	for _, m := range out.sent {
		bytes := 0
		for _, entry := range m.Entries {
			if bytes += len(entry.Data); checkEntry(entry) != nil {
				t.Errorf("entry %d is not whole", entry.Index)
			}
		}
		if bytes > messageBytes || m.PrevLogEntry != next-1 || m.Entries[0].Index != next {
			t.Errorf("a message of %d bytes follows entry %d, want %d", bytes, m.PrevLogEntry, next-1)
		}
		next += uint64(len(m.Entries))
	}
	if next != last+1 {
		t.Errorf("the messages end before entry %d of %d", next, last)
	}

	c.start(behind)
	c.awaitApplied(c.nodes[behind].group, last)
	if n := c.nodes[behind].toy.count(strings.Repeat("x", size)); n < entries {
		t.Errorf("it has applied %d of %d commands", n, entries)
	}
}

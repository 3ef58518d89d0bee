package access

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"

	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/access/internal/provider"
)

// Standing is what a node tells the others of its file of tokens. It is zero for an older build.
//
// A node refuses what any node's file refuses, but tells only of its own. So a user or a certificate can be let in again.
type Standing struct {
	Refused  []string `json:"refused,omitempty"`  // by the file; left out for a node that has the same one
	File     string   `json:"file,omitempty"`     // a digest of what the file says; "" without one
	Refusing string   `json:"refusing,omitempty"` // a digest of all that the node refuses
}

// heard is the last Standing of each other node, by REGION/NODE, or by REGION/ while a region's nodes are not known. It is immutable.
type heard struct {
	nodes   map[string]Standing
	refused map[string]bool // by any of them
	// revoked has the tokens of this node's file that another has ever refused. They stay so when that node, or its region, is removed.
	revoked map[string]bool
}

func (g *Guard) newHeard(nodes map[string]Standing, revoked map[string]bool) *heard {
	h := &heard{nodes: nodes, refused: map[string]bool{}, revoked: map[string]bool{}}
	for _, s := range nodes {
		for _, entry := range s.Refused {
			h.refused[entry] = true
		}
	}
	for sum := range g.inForce().bySum {
		if h.refused[sum] || revoked[sum] {
			h.revoked[sum] = true
		}
	}
	return h
}

// refuses reports whether some node's file lists a token, a user, or the certificate of a person or program. Nodes are never looked
// up here: a wrong line in one file would split every region.
func (g *Guard) refuses(entry string) bool {
	h := g.heard.Load()
	return g.inForce().refused[entry] || h.refused[entry] || h.revoked[entry]
}

// allRefused lists the entries of all files, sorted.
func (g *Guard) allRefused() []string {
	all := maps.Clone(g.heard.Load().refused)
	maps.Copy(all, g.inForce().refused)
	return lists.SortedKeys(all)
}

func digestOf(entries []string) string { return sumOf(strings.Join(entries, "\n")) }

// FileDigest returns the File of this node's Standing.
func (g *Guard) FileDigest() string { return g.inForce().digest }

// Standing returns this node's, for one whose file has a digest.
func (g *Guard) Standing(theirs string) Standing {
	file := g.inForce()
	s := Standing{File: file.digest, Refusing: digestOf(g.allRefused())}
	if theirs != file.digest {
		s.Refused = lists.SortedKeys(file.refused)
	}
	return s
}

// Hear takes the answers of all other nodes, by REGION/NODE, and stores them. A silent node has nil, and so
// has REGION/ if a whole region is silent: what these have said before stays. Only one goroutine may call Hear.
func (g *Guard) Hear(answers map[string]*Standing) {
	before := g.heard.Load().nodes
	nodes := map[string]Standing{}
	for name, s := range answers {
		if s == nil {
			s = new(before[name])
		}
		nodes[name] = *s
	}
	for name, s := range before {
		region, node, _ := strings.Cut(name, "/")
		if _, silent := answers[region+"/"]; silent && node != "" {
			nodes[name] = s
			delete(nodes, region+"/")
		}
	}
	g.heard.Store(g.newHeard(nodes, g.heard.Load().revoked))
	g.Store()
}

// Store writes down what a restart must not forget. It is for the goroutine that calls Hear.
func (g *Guard) Store() {
	if err := g.store(); err != nil && g.files.Due("store") {
		g.o.Logger.Error("a restart would forget other nodes' revocations, and the provider's keys", "error", err)
	}
}

// Differences names the nodes that are not known to refuse all that this one does, and those that use another file. An older build
// counts among these only if the file has teams, which it can't read.
func (g *Guard) Differences() (unconfirmed, otherFile []string) {
	file := g.inForce()
	refused := g.allRefused()
	digest := digestOf(refused)
	nodes := g.heard.Load().nodes
	for _, name := range lists.SortedKeys(nodes) {
		s := nodes[name]
		if len(refused) > 0 && s.Refusing != digest {
			unconfirmed = append(unconfirmed, name)
		}
		differs := s.File != "" && file.digest != "" && s.File != file.digest
		if differs || (s.Refusing == "" && len(file.teams) > 0) {
			otherFile = append(otherFile, name)
		}
	}
	return unconfirmed, otherFile
}

// memory is the content of Options.Memory. It holds no secret.
type memory struct {
	Nodes    map[string]Standing `json:"nodes,omitempty"`
	Revoked  map[string]bool     `json:"revoked,omitempty"`
	Provider provider.KeySet     `json:"provider,omitzero"`
}

func (g *Guard) store() error {
	h := g.heard.Load()
	m := memory{Nodes: h.nodes, Revoked: h.revoked}
	if g.provider != nil {
		m.Provider = g.provider.Keys()
	}
	text, err := json.Marshal(m)
	if err != nil || bytes.Equal(text, g.stored) {
		return err
	}
	if err := durable.Write(g.o.Memory, text, 0o600); err != nil {
		return err
	}
	g.stored = text
	return nil
}

// recall reads what store has written.
func (g *Guard) recall() error {
	text, err := os.ReadFile(g.o.Memory)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var m memory
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err != nil {
		return fmt.Errorf("%s: %w; give this node the newest file of tokens, and delete that one", g.o.Memory, err)
	}
	g.heard.Store(g.newHeard(m.Nodes, m.Revoked))
	if g.provider != nil {
		_ = g.provider.UseKeys(m.Provider) // there may be none, or those of another provider
	}
	return nil
}

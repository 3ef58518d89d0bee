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
	"github.com/watershed-db/watershed/region/api/access/internal/provider"
)

// Standing is what a node tells the others of its file of tokens. It is zero for an older build.
//
// A node refuses what any node's file refuses, but tells only of its own. So a user or a certificate can be let in again.
type Standing struct {
	Refused  []string `json:"refused,omitempty"`  // by the file; left out for a node that has the same one
	File     string   `json:"file,omitempty"`     // a digest of what the file says; "" without one
	Refusing string   `json:"refusing,omitempty"` // a digest of all that the node refuses
	// Subjects has the provider's ids of the refused users that the node has seen, each with the name that is refused.
	Subjects map[string]string `json:"-"`
}

// heard is the last Standing of each other node, by REGION/NODE, or by REGION/ while a region's nodes are not known. It is immutable.
type heard struct {
	nodes   map[string]Standing
	refused map[string]bool // by any of them
	// revoked has the tokens of this node's file that another has ever refused. They stay so when that node, or its region, is removed.
	revoked map[string]bool
	users   map[string]bool // those in refused, in lower case
	// subjects is Standing.Subjects of all nodes. Each keeps what the others have told, for as long as the name is refused.
	subjects map[string]string
}

func (g *Guard) newHeard(m memory) *heard {
	h := &heard{nodes: m.Nodes, refused: map[string]bool{}, revoked: map[string]bool{}, subjects: map[string]string{}}
	for _, s := range m.Nodes {
		for _, entry := range s.Refused {
			h.refused[entry] = true
		}
	}
	for sum := range g.inForce().bySum {
		if h.refused[sum] || m.Revoked[sum] {
			h.revoked[sum] = true
		}
	}
	h.users = usersIn(h.refused)
	g.addSubjects(h, m.Subjects)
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
	s := Standing{File: file.digest, Refusing: digestOf(g.allRefused()), Subjects: g.heard.Load().subjects}
	if theirs != file.digest {
		s.Refused = lists.SortedKeys(file.refused)
	}
	return s
}

// Hear takes the answers of all other nodes, by REGION/NODE, and stores them. A silent node has nil, and so
// has REGION/ if a whole region is silent: what these have said before stays. It returns a sentence for each new match of a refused
// user, and for each newly refused user without one. Only one goroutine may call Hear.
func (g *Guard) Hear(answers map[string]*Standing) (news []string) {
	old := g.heard.Load()
	before := old.nodes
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
	h := g.newHeard(memory{Nodes: nodes, Revoked: old.revoked, Subjects: old.subjects})
	for _, s := range nodes {
		g.addSubjects(h, s.Subjects)
	}
	news = g.matchUsers(h)
	g.heard.Store(h)
	g.Store()
	for _, text := range news {
		g.o.Logger.Info("a user is refused", "match", text)
	}
	return news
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
	Subjects map[string]string   `json:"subjects,omitempty"`
	Provider provider.KeySet     `json:"provider,omitzero"`
}

func (g *Guard) store() error {
	h := g.heard.Load()
	m := memory{Nodes: h.nodes, Revoked: h.revoked, Subjects: h.subjects}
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
		return fmt.Errorf("can't read the saved revocations in %s: %w; make sure that this node's tokens file (`access.tokens`) is up to date, then delete %s", g.o.Memory, err, g.o.Memory)
	}
	g.heard.Store(g.newHeard(m))
	if g.provider != nil {
		_ = g.provider.UseKeys(m.Provider) // there may be none, or those of another provider
	}
	return nil
}

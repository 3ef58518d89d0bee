package access

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/config"
)

// AddToken adds an entry to a file of tokens, creating the file if needed.
func AddToken(file string, t config.Token) error {
	entry := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	for _, f := range [...][2]string{{"name", t.Name}, {"role", string(t.Role)}, {"until", t.Until.UTC().Format(time.RFC3339)}, {"sha256", t.SHA256}} {
		if f[1] != "" {
			entry.Content = append(entry.Content, text(f[0]), text(f[1]))
		}
	}
	if len(t.Teams) > 0 {
		entry.Content = slices.Insert(entry.Content, 2, text("teams"), &yaml.Node{Kind: yaml.SequenceNode, Content: lists.Map(t.Teams, text)})
	}
	return edit(file, true, func(top *yaml.Node, _ config.Tokens) { add(top, "tokens", entry) })
}

// RemoveTokens removes the matching entries from a token file, and returns them. It lists those that have not ended as
// refused, which tells the nodes that still have them.
func RemoveTokens(file string, match func(config.Token) bool) (removed []config.Token, err error) {
	err = edit(file, false, func(top *yaml.Node, held config.Tokens) { removed = removeTokens(top, held, match) })
	return removed, err
}

func removeTokens(top *yaml.Node, held config.Tokens, match func(config.Token) bool) (removed []config.Token) {
	for i, t := range slices.Backward(held.Tokens) {
		if !match(t) {
			continue
		}
		list := listIn(top, "tokens")
		list.Content = slices.Delete(list.Content, i, i+1)
		removed = slices.Insert(removed, 0, t)
		if t.Until.After(time.Now()) {
			entry := text(t.SHA256)
			entry.LineComment = "a token that ends on " + t.Until.UTC().Format(time.DateOnly)
			add(top, "refused", entry)
		}
	}
	return removed
}

// Refusal is what a file of tokens had of a user.
type Refusal struct {
	Already bool           // it listed the user as refused
	Teams   []string       // that list the user
	Removed []config.Token // that had the user's name
	Similar []string       // names of tokens that stay, and are the part of the user's address before the @
}

// RefuseUser lists a user of the OIDC provider as refused, and removes the tokens of that name, in any letter case.
func RefuseUser(file, name string) (r Refusal, err error) {
	same := func(other string) bool { return strings.EqualFold(other, name) }
	mailbox, _, _ := strings.Cut(name, "@")
	err = edit(file, false, func(top *yaml.Node, held config.Tokens) {
		r.Already = slices.Contains(held.Refused, config.RefusedUser+name)
		if !r.Already {
			add(top, "refused", text(config.RefusedUser+name))
		}
		r.Removed = removeTokens(top, held, func(t config.Token) bool { return same(t.Name) })
		for _, t := range held.Teams {
			if slices.ContainsFunc(t.Users, same) {
				r.Teams = append(r.Teams, t.Name)
			}
		}
		for _, t := range held.Tokens {
			if !same(t.Name) && strings.EqualFold(t.Name, mailbox) && !slices.Contains(r.Similar, t.Name) {
				r.Similar = append(r.Similar, t.Name)
			}
		}
	})
	return r, err
}

// listIn returns a list of the file, which it adds if necessary.
func listIn(top *yaml.Node, name string) *yaml.Node {
	at := slices.IndexFunc(top.Content, func(n *yaml.Node) bool { return n.Value == name })
	if at < 0 {
		at = len(top.Content)
		top.Content = append(top.Content, text(name), &yaml.Node{Kind: yaml.SequenceNode})
	}
	list := top.Content[at+1]
	list.Style = 0 // an entry a line
	return list
}

func add(top *yaml.Node, name string, entry *yaml.Node) {
	list := listIn(top, name)
	list.Content = append(list.Content, entry)
}

func text(s string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s} }

// edit changes a file of tokens, and keeps its comments. It writes nothing that a node would refuse.
func edit(file string, create bool, change func(top *yaml.Node, held config.Tokens)) error {
	src, err := os.ReadFile(file)
	if err != nil && !(create && errors.Is(err, fs.ErrNotExist)) {
		return err
	}
	held, err := config.ParseTokens(file, src)
	if err != nil {
		return err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(src, &doc); err != nil {
		return err
	}
	if len(doc.Content) == 0 { // the file has comments at most
		doc = yaml.Node{Kind: yaml.DocumentNode, HeadComment: string(bytes.TrimSpace(src)), Content: []*yaml.Node{{Kind: yaml.MappingNode}}}
	}
	change(doc.Content[0], held)
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(&doc), encoder.Close()); err != nil {
		return err
	}
	if _, err := config.ParseTokens(file, out.Bytes()); err != nil {
		return err
	}
	return secure.WriteFile(file, out.Bytes())
}

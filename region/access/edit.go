package access

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/config"
)

// AddToken adds an entry to a file of tokens, creating the file if needed.
func AddToken(file string, t config.Token) error {
	entry := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	for _, f := range [...][2]string{{"name", t.Name}, {"role", string(t.Role)}, {"until", t.Until.UTC().Format(time.RFC3339)}, {"sha256", t.SHA256}} {
		entry.Content = append(entry.Content, text(f[0]), text(f[1]))
	}
	return edit(file, true, func(list *yaml.Node, _ []config.Token) { list.Content = append(list.Content, entry) })
}

// RemoveTokens removes the matching entries from a token file, and returns how many there were.
func RemoveTokens(file string, match func(config.Token) bool) (n int, err error) {
	err = edit(file, false, func(list *yaml.Node, held []config.Token) {
		for i, t := range slices.Backward(held) {
			if match(t) {
				list.Content = slices.Delete(list.Content, i, i+1)
				n++
			}
		}
	})
	return n, err
}

func text(s string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s} }

// edit changes the list of tokens in a file, and keeps its comments. It writes nothing that a node would refuse.
func edit(file string, create bool, change func(list *yaml.Node, held []config.Token)) error {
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
	top := doc.Content[0]
	at := slices.IndexFunc(top.Content, func(n *yaml.Node) bool { return n.Value == "tokens" })
	if at < 0 {
		at, top.Content = 0, slices.Insert(top.Content, 0, text("tokens"), &yaml.Node{Kind: yaml.SequenceNode})
	}
	list := top.Content[at+1]
	list.Style = 0 // an entry a line
	change(list, held.Tokens)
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

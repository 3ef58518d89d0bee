package config

import (
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
)

// Targets are the places outside Kafka that jobs may send rows to, by the kind of sink. A job names one of them and never an
// address, so that the right to apply a job is not the right to make nodes call any host, or write to any folder.
type Targets map[string][]Target

// Target has the settings that its kind lists.
type Target struct {
	Name     string
	Settings sinks.Target
}

// LocatedDSN returns the target's dsn if it has a region too, and "" otherwise. A sink may give that dsn in place of a target's name, so
// the region also applies to jobs that ran before the target existed. All other sinks reach a target only by its name.
func (t Target) LocatedDSN() string {
	if t.Settings.Region() == "" {
		return ""
	}
	return t.Settings["dsn"]
}

// kindsWithTargets returns the kinds of sinks that have targets.
func kindsWithTargets() []*sinks.Kind {
	return slices.DeleteFunc(slices.Clone(sinks.Kinds), func(k *sinks.Kind) bool { return len(k.Settings) == 0 })
}

func kindNames() []string {
	return lists.Map(kindsWithTargets(), func(k *sinks.Kind) string { return k.Name })
}

// Of returns the targets of a kind, by name.
func (t Targets) Of(kind string) sinks.Targets {
	named := sinks.Targets{}
	for _, target := range t[kind] {
		named[target.Name] = target.Settings
	}
	return named
}

// Folders returns the targets' local folders, each with the name of its target.
func (t Targets) Folders() map[string]string {
	folders := map[string]string{}
	for _, kind := range kindsWithTargets() {
		for _, target := range t[kind.Name] {
			if s := kind.Settings[0]; s.Form == sinks.Location && filepath.IsAbs(target.Settings[s.Name]) {
				folders[target.Settings[s.Name]] = target.Name
			}
		}
	}
	return folders
}

// TargetUsage lists what Add takes, for the help of a flag.
func TargetUsage() string {
	places := map[sinks.Form]string{sinks.Secret: "env:VARIABLE", sinks.URL: "URL", sinks.Location: "FOLDER or =s3://..."}
	return strings.Join(lists.Map(kindsWithTargets(), func(k *sinks.Kind) string { return k.Name + ":NAME=" + places[k.Settings[0].Form] }), ", ")
}

// Add adds a target that is given as KIND:NAME=PLACE. Its error never repeats the place, which may hold a secret.
func (t *Targets) Add(text string) error {
	kind, rest, _ := strings.Cut(text, ":")
	name, place, _ := strings.Cut(rest, "=")
	switch names := kindNames(); {
	case place == "":
		return errors.New("invalid sink target: want KIND:NAME=PLACE, such as files:lake=./lake")
	case !slices.Contains(names, kind):
		return fmt.Errorf("invalid sink target: want KIND:NAME=PLACE, where KIND is %s or %s", strings.Join(names[:len(names)-1], ", "), names[len(names)-1])
	}
	setting := sinks.Named(kind).Settings[0]
	if setting.Form == sinks.Location && !strings.Contains(place, "://") {
		var err error
		if place, err = filepath.Abs(place); err != nil {
			return err
		}
	}
	t.add(kind, Target{name, sinks.Target{setting.Name: place}})
	var k checker
	if k.targets(*t); len(k.list) > 0 {
		p := k.list[0]
		return fmt.Errorf("its %s %s; expected %s", p.path[strings.LastIndexByte(p.path, '.')+1:], p.what, p.expected)
	}
	return nil
}

func (t *Targets) add(kind string, target Target) {
	if *t == nil {
		*t = Targets{}
	}
	(*t)[kind] = append((*t)[kind], target)
}

// targets reads the targets of a file.
func (d *decoder) targets(n *yaml.Node, t *Targets, path string) {
	d.members(n, path, kindNames(), nil, func(kind string, list *yaml.Node, path string) {
		names, required := []string{"name"}, []string{"name"}
		for _, s := range sinks.Named(kind).Settings {
			if names = append(names, s.Name); !s.Optional {
				required = append(required, s.Name)
			}
		}
		d.items(list, path, func(item *yaml.Node, path string) {
			settings := sinks.Target{}
			d.members(item, path, names, required, func(name string, value *yaml.Node, path string) { settings[name] = d.text(value, path) })
			name := settings["name"]
			delete(settings, "name")
			t.add(kind, Target{name, settings})
		})
	})
}

// MarshalYAML writes kinds and settings in the order of their tables.
func (t Targets) MarshalYAML() (any, error) {
	text := func(s string) *yaml.Node {
		n := new(yaml.Node)
		_ = n.Encode(s) // a text can always be encoded, with the quotes that it needs
		return n
	}
	all := &yaml.Node{Kind: yaml.MappingNode}
	for _, kind := range kindsWithTargets() {
		list := &yaml.Node{Kind: yaml.SequenceNode}
		for _, target := range t[kind.Name] {
			item := &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{text("name"), text(target.Name)}}
			for _, s := range kind.Settings {
				if value := target.Settings[s.Name]; value != "" || !s.Optional {
					item.Content = append(item.Content, text(s.Name), text(value))
				}
			}
			list.Content = append(list.Content, item)
		}
		if len(list.Content) > 0 {
			all.Content = append(all.Content, text(kind.Name), list)
		}
	}
	return all, nil
}

// targets checks the targets.
func (k *checker) targets(t Targets) {
	for _, kind := range kindsWithTargets() {
		seen := map[string]bool{}
		for i, target := range t[kind.Name] {
			at := fmt.Sprintf("targets.%s[%d].", kind.Name, i)
			k.name(at+"name", target.Name)
			k.refuse(seen[target.Name], at+"name", "each name once", "repeats %q", target.Name)
			seen[target.Name] = true
			for _, s := range kind.Settings {
				if value := target.Settings[s.Name]; value != "" || !s.Optional {
					k.setting(at+s.Name, s.Form, value)
				}
			}
		}
	}
}

// setting checks the value of a target's setting. No message repeats it: it may hold a secret.
func (k *checker) setting(path string, form sinks.Form, value string) {
	const secret = "env:NAME or file:PATH"
	switch form {
	case sinks.Secret:
		k.refuse(!namesSecret(value), path, secret, "is not the name of a secret")
	case sinks.URL:
		u, err := url.Parse(value)
		plain := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil
		k.refuse(!plain && !namesSecret(value), path, "https://HOST/PATH without a password, or "+secret, "is neither a URL nor the name of a secret")
	case sinks.Location:
		if !filepath.IsAbs(value) {
			_, err := objects.ParseLocation(value)
			k.refuse(err != nil, path, "an absolute path, or s3://BUCKET/PREFIX without credentials", "is not a directory, and %v", err)
		}
	case sinks.Region:
		k.name(path, value)
	default:
		panic(fmt.Sprintf("config: %s has the form %d, which has no check", path, form))
	}
}

func namesSecret(s string) bool { return log.Secret(s).Validate() == nil }

package job

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// This file reads members that several parts of a job file have.

// duration sets *ms if the member is given.
func (p *parser) duration(ms *int64, m strict.Pair, what string, least int64) {
	if m.Given() {
		*ms, _ = p.Duration(m.Value, what, least)
	}
}

// choice returns the member's text, or "" if the member is not given or not among those allowed.
func (p *parser) choice(m strict.Pair, what string, allowed ...string) (s string) {
	if m.Given() {
		s, _ = p.Choice(m.Value, what, allowed...)
	}
	return s
}

// name reads the name of a job or a pipe.
func (p *parser) name(root *yaml.Node, m map[string]strict.Pair, what string) {
	if n, ok := p.Need(root, m, what, "name", strict.NameExpected); ok {
		p.job.Plan.Name = p.Name(n, "name")
	}
}

// topic reads the member `topic`, which the mapping n must have. It returns "" if the topic is missing or not valid.
func (p *parser) topic(n *yaml.Node, m map[string]strict.Pair, what string) string {
	const expected = "a topic of letters, digits, dots, underscores and dashes, at most 249"
	t, ok := p.Need(n, m, what, "topic", "a topic")
	if !ok {
		return ""
	}
	s, ok := p.Text(t, what+".topic", expected)
	if ok && (!topicName.MatchString(s) || s == "." || s == "..") {
		p.Fail(t, expected, "%s.topic is %q", what, strict.Shorten(s))
		return ""
	}
	return s
}

// call reads the members `call` and `version`, which name the function of a process or a fold.
func (p *parser) call(n *yaml.Node, m map[string]strict.Pair, what, expected string) (processor, function string, version uint16) {
	if c, ok := p.Need(n, m, what, "call", expected); ok {
		if text, ok := p.Text(c, what+".call", expected); ok {
			processor, function, ok = strings.Cut(text, ".")
			if !ok || !processorName.MatchString(processor) || !argumentName.MatchString(function) {
				p.Fail(c, expected, "%s.call is %q", what, strict.Shorten(text))
			}
		}
	}
	if v, ok := p.Need(n, m, what, "version", "1 to 65535, as the function declares it"); ok {
		whole, _ := p.Whole(v, what+".version", 1, 65535)
		version = uint16(whole)
	}
	return processor, function, version
}

// nullRules reads what null means in the file's expressions.
func (p *parser) nullRules(m strict.Pair) {
	p.job.Plan.SQLNulls = p.choice(m, "nulls", "sql") == "sql"
	p.expressions.SQLNulls = p.job.Plan.SQLNulls
	p.expressions.SQLNumbers = p.job.sqlNumbers()
}

func (j *draft) sqlNumbers() bool { return j.Plan.SQLNulls && !j.terms.stored.UntypedNumbers }

// flag reads a member that is true, or not given.
func (p *parser) flag(m strict.Pair, what string) bool {
	if m.Given() && (m.Value.Kind != yaml.ScalarNode || m.Value.ShortTag() != "!!bool" || !isTrue(m.Value)) {
		p.Fail(m.Value, "true, or no "+m.Key.Value, "%s is not true", what)
		return false
	}
	return m.Given()
}

// without reports each of some members that is given, and forgets it. owner is what can't have them.
func (p *parser) without(m map[string]strict.Pair, owner, expected string, names ...string) {
	for _, name := range names {
		if m[name].Given() {
			p.Fail(m[name].Key, expected, "%s has no %q", owner, name)
			delete(m, name)
		}
	}
}

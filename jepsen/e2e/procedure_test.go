package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/child"
)

// procedure is a section of a page of the manual, whose commands are run as they are printed.
type procedure struct {
	t        testing.TB
	title    string
	text     string
	commands []string // in order
	ran      map[string]bool
	env      []string          // in which `watershed` is the command
	as       map[string]string // what stands for the page's placeholders, which are words in capitals
}

var (
	pageHeading = regexp.MustCompile(`(?m)^##+ (.*)$`)
	// pageCommand matches a command in running text, and one on a line of its own, up to a comment.
	pageCommand = regexp.MustCompile("`(watershed\\s[^`]+)`|(?m)^ *(?:\\$ )?(watershed [^`\n#]+?) *(?:#.*)?$")
	placeholder = regexp.MustCompile(`\b(HOST:PORT|[A-Z]+)\b`)
)

// printed returns the commands of a text in order, each on one line.
func printed(text string) (commands []string) {
	for _, m := range pageCommand.FindAllStringSubmatch(text, -1) {
		commands = append(commands, strings.Join(strings.Fields(m[1]+m[2]), " "))
	}
	return commands
}

// shellEnvironment is that of a shell which finds the command under its name.
func shellEnvironment(t testing.TB) []string {
	t.Helper()
	bin := t.TempDir()
	if err := os.Symlink(binary(t), filepath.Join(bin, "watershed")); err != nil {
		t.Fatal(err)
	}
	return append(environment(), "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
}

// sections returns what stands below each heading of a page.
func sections(t testing.TB, page string) map[string]string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	if err != nil {
		t.Fatal(err)
	}
	all, headings := map[string]string{}, pageHeading.FindAllSubmatchIndex(text, -1)
	for i, h := range headings {
		end := len(text)
		if i+1 < len(headings) {
			end = headings[i+1][0]
		}
		all[string(text[h[2]:h[3]])] = string(text[h[1]:end])
	}
	return all
}

// TestEveryProcedureIsPlayed: where an operator is told to give a command, with something of his own in it, a test reads the section. It then has
// to run all of its commands.
func TestEveryProcedureIsPlayed(t *testing.T) {
	files, err := filepath.Glob("*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var tests strings.Builder
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		tests.Write(text)
	}
	for _, page := range []string{"operations/restore.md", "operations/more-shards.md", "operations/regions.md", "runbook.md", "upgrade.md"} {
		for title, text := range sections(t, page) {
			if slices.ContainsFunc(printed(text), placeholder.MatchString) && !strings.Contains(tests.String(), fmt.Sprintf("t, %q, %q, ", page, title)) {
				t.Errorf("%s: no test plays %q", page, title)
			}
		}
	}
}

// readProcedure takes the commands out of a section. The test's end sees that all of them were run.
func readProcedure(t testing.TB, page, title string, as map[string]string) *procedure {
	t.Helper()
	p := &procedure{t: t, title: page + ": " + title, text: sections(t, page)[title], env: shellEnvironment(t), as: as, ran: map[string]bool{}}
	p.commands = printed(p.text)
	if len(p.commands) == 0 {
		t.Fatalf("%s has no commands", p.title)
	}
	t.Cleanup(func() {
		for _, c := range p.commands {
			if !p.ran[c] && !t.Failed() {
				t.Errorf("%s: nobody has run %s", p.title, c)
			}
		}
	})
	return p
}

// command prepares the first command that begins so.
func (p *procedure) command(ctx context.Context, begin string) *exec.Cmd {
	p.t.Helper()
	at := slices.IndexFunc(p.commands, func(c string) bool { return strings.HasPrefix(c, begin) })
	if at < 0 {
		p.t.Fatalf("%s has no command %s", p.title, begin)
	}
	p.ran[p.commands[at]] = true
	line := placeholder.ReplaceAllStringFunc(p.commands[at], func(word string) string {
		is, ok := p.as[word]
		if !ok {
			p.t.Fatalf("%s: nobody knows what %s stands for in %s", p.title, word, p.commands[at])
		}
		return is
	})
	cmd := exec.CommandContext(ctx, "sh", "-euc", "exec "+line)
	cmd.Env = append(slices.Clip(p.env), "WATERSHED_ENDPOINT="+p.as["E"])
	return cmd
}

// run runs a command to its end and returns what it says. It answers the question of `owner force`.
func (p *procedure) run(begin string) result {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), commandWithin)
	defer cancel()
	cmd := p.command(ctx, begin)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(p.as["OTHER"]+"\n"), &stdout, &stderr
	_ = cmd.Run() // its status tells
	p.t.Logf("$ %s\n%s%s", strings.TrimPrefix(cmd.Args[2], "exec "), stdout.Bytes(), stderr.Bytes())
	return result{stdout.Bytes(), stderr.Bytes(), cmd.ProcessState.ExitCode()}
}

// backgroundCommand is a command that goes on beside the others, as in a terminal of its own.
type backgroundCommand struct {
	*child.Process
	said *child.Tail
}

func (p *procedure) beside(begin string) backgroundCommand {
	p.t.Helper()
	cmd, said := p.command(context.Background(), begin), new(child.Tail)
	cmd.Stdout, cmd.Stderr = said, said
	started, err := child.Start(cmd)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { started.Stop(stopWithin) })
	return backgroundCommand{started, said}
}

// must is run for a command that is to succeed.
func (p *procedure) must(begin string) string {
	p.t.Helper()
	r := p.run(begin)
	if r.status != 0 {
		p.t.Fatalf("%s: %s: status %d: %s", p.title, begin, r.status, r.stderr)
	}
	return string(r.stdout)
}

// until runs a command again until what it says is so, as where the page says to wait.
func (p *procedure) until(begin, what string, so func(said string) bool) {
	p.t.Helper()
	await(p.t, settleWithin, what, func() (bool, string) {
		r := p.run(begin)
		return r.status == 0 && so(string(r.stdout)), fmt.Sprintf("%s%s", r.stdout, r.stderr)
	})
}

// says asserts that the section has a setting that the test uses by hand.
func (p *procedure) says(words ...string) {
	p.t.Helper()
	for _, w := range words {
		if !strings.Contains(p.text, w) {
			p.t.Errorf("%s does not say %q", p.title, w)
		}
	}
}

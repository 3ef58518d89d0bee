package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"

	"github.com/watershed-db/watershed/jepsen/browser"
	"github.com/watershed-db/watershed/jepsen/child"
)

// The demo has seven nodes, so it runs beside no other test.
func TestAVisitorCutsHealsAndFlipsTheDemoFromItsPage(t *testing.T) {
	cmd, output, folder := exec.Command(binary(t), "demo", "--keep", "--duration", "0", "--rate", "200"), new(child.Tail), t.TempDir()
	cmd.Stdout, cmd.Stderr, cmd.Env = output, output, append(environment(), "TMPDIR="+folder)
	demo, err := child.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer demo.Stop(settleWithin)
	var address string
	await(t, readyWithin, "the console's address", func() (bool, string) {
		address = regexp.MustCompile(`http://127\.0\.0\.1:\d+/`).FindString(output.String())
		return address != "", output.String()
	})

	p := browser.Open(t, address)
	p.Tolerate("status of 409") // on a busy machine, not all shards flip in time
	p.Await("#apart.fine", "apart")
	p.Click("#panel button", "Flip to eu-west")
	p.Await("#recent li", "eu-west has replaced us-east as the owner")
	p.Await("#price-us-east", "rides")
	p.Audit("demo")

	const prices = `[...document.querySelectorAll("#panel dd")].map((price) => price.textContent)`
	p.Click("#panel button", "Cut the link")
	p.Await("#apart.critical", "us-east has not heard from eu-west")
	p.Await("#panel button", "Heal the link")
	p.Until(`((both) => both.every((price) => price.includes("rides")) && both[0] !== both[1])(` + prices + `)`)
	p.Click("#panel button", "Heal the link")
	p.Await("#apart.fine", "apart")
	p.Until(`((both) => both[0].includes("rides") && both[0] === both[1])(` + prices + `)`)

	p.Go("about:blank")
	demo.Signal(syscall.SIGINT)
	if err := wait(demo); err != nil {
		t.Errorf("after Ctrl-C: %v\n%s", err, output)
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

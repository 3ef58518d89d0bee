package remote

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
)

// checkAll checks that every record got its own answer.
func checkAll(t *testing.T, a *sheet.Answer, n int) {
	t.Helper()
	if a.Records() != n {
		t.Fatalf("%d answers to %d records", a.Records(), n)
	}
	for i := range n {
		if from, to := a.Rows(i); to != from+1 || a.Value(from, 0).Int() != int64(i) {
			t.Fatalf("record %d got %s", i, a.Show(i))
		}
	}
}

func TestConcurrentCallsEachGetTheirOwnAnswers(t *testing.T) {
	p := start(t, Config{Processes: 2})
	process := act(t)
	var all sync.WaitGroup
	for range 5 {
		all.Go(func() {
			for n := range 4 {
				a, err := p.Call(t.Context(), process, records(1+n*3000, nil))
				if err != nil {
					t.Error(err)
					return
				}
				checkAll(t, a, 1+n*3000)
			}
		})
	}
	all.Wait()
}

func TestALongCallTellsHowFarItHasCome(t *testing.T) {
	p, asked, told := start(t, Config{}), records(firstBatch+1, nil), []int(nil)
	asked.Answered = func(rows int) { told = append(told, rows) }
	if _, err := p.Call(t.Context(), act(t), asked); err != nil || len(told) != 1 || told[0] != firstBatch {
		t.Errorf("it has told %v: %v", told, err)
	}
}

// Whatever keeps a record from its answer, the processor is replaced, other records get theirs, and the record is named.
func TestARecordWithoutAnAnswerIsNamedAndItsProcessReplaced(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	for what, want := range map[string]string{"die": "exit status 9: goodbye", "hang": "the deadline has passed: 1s", "rubbish": "does not match the batch"} {
		t.Run(what, func(t *testing.T) {
			p := start(t, Config{Deadline: time.Second})
			process := act(t)
			a, err := p.Call(t.Context(), process, records(10, nil))
			if err != nil {
				t.Fatal(err)
			}
			checkAll(t, a, 10)
			_, err = p.Call(t.Context(), process, records(10, map[int]string{6: what}))
			var fault *sheet.Fault
			if !errors.As(err, &fault) || fault.Record != 6 || !strings.Contains(err.Error(), want) {
				t.Fatalf("%v; want record 6, and %q", err, want)
			}
			if a, err = p.Call(t.Context(), process, records(10, nil)); err != nil {
				t.Fatal(err)
			}
			checkAll(t, a, 10)
		})
	}
}

// TestLargeAnswersComeInParts, and nobody is ended for them.
func TestLargeAnswersComeInParts(t *testing.T) {
	p := start(t, Config{})
	a, err := p.Call(t.Context(), act(t), records(8, map[int]string{1: "huge", 2: "huge", 3: "huge", 4: "huge", 7: "count"}))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 8 {
		if refused := a.Refused(i) != ""; refused != (i >= 1 && i <= 4) {
			t.Errorf("record %d: %.100s", i, a.Show(i))
		}
	}
	if a, err = p.Call(t.Context(), act(t), records(1, map[int]string{0: "count"})); err != nil || a.Value(0, 1).Text() == "1" {
		t.Errorf("the process that had counted is gone: %v", err)
	}
}

func TestAPythonWithoutThePackageIsToldHowToInstallIt(t *testing.T) {
	p := Start(Config{Command: []string{"sh", "-c", "echo 'python3: No module named watershed_processor' >&2; exit 1"}})
	defer p.Close()
	if _, err := p.Describe(t.Context()); !errors.Is(err, ErrDown) || !strings.Contains(err.Error(), "pip install") {
		t.Error(err)
	}
}

func TestAProcessorThatDoesNotStartIsDownWithTheReason(t *testing.T) {
	p := start(t, Config{Env: []string{"START=never"}})
	if _, err := p.Call(t.Context(), act(t), records(1, nil)); !errors.Is(err, ErrDown) || !strings.HasSuffix(err.Error(), "exit status 3: no such module") {
		t.Error(err)
	}
	for _, cfg := range []Config{{Command: []string{"no-such-program"}}, {Socket: "no-such-program"}} {
		missing := Start(cfg)
		if _, err := missing.Describe(t.Context()); !errors.Is(err, ErrDown) || !strings.Contains(err.Error(), "no-such-program") {
			t.Error(err)
		}
		if (missing.cfg.Deadline == 0) != (cfg.Socket != "") {
			t.Errorf("%+v has the deadline %s", cfg, missing.cfg.Deadline)
		}
		missing.Close()
	}
}

// This test is told of, though it has served.
func TestAProcessorThatDoesNotRestartIsDownWithTheReason(t *testing.T) {
	p := start(t, Config{Env: []string{"ONCE=" + filepath.Join(t.TempDir(), "once")}})
	if _, err := p.Call(t.Context(), act(t), records(3, nil)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := p.Call(ctx, act(t), records(3, map[int]string{1: "die"})); !errors.Is(err, ErrDown) || !strings.HasSuffix(err.Error(), "no such module") {
		t.Error(err)
	}
}

// What the job and the processor say of a function must agree.
func TestAFunctionThatDiffersFromTheJobsIsRefused(t *testing.T) {
	p := start(t, Config{})
	process := *act(t)
	for want, change := range map[string]func(){
		"tests.act has version 2 here, and the job asks for 3":       func() { process.Version = 3 },
		"the processor tests has no walk, only act, acts":            func() { process.Function = "walk" },
		"gives {n: int, said: text} here, and the job says {n: int}": func() { process.Gives = process.Gives[:1] },
		"tests.acts is a fold: name it under fold":                   func() { process.Function = "acts" },
		"no processor is named test, only tests":                     func() { process.Processor = "test" },
	} {
		process = *act(t)
		change()
		if _, err := p.Call(t.Context(), &process, records(1, nil)); !errors.Is(err, ErrFunction) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %s", err, want)
		}
	}
}

// TestNothingOutlivesAProcessor: what its process has started ends with it.
func TestNothingOutlivesAProcessor(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { // the other end is held by the child of the process alone
		_, err := os.ReadFile(fifo)
		ended <- err
	}()
	p := start(t, Config{Env: []string{"FIFO=" + fifo}})
	if _, err := p.Call(t.Context(), act(t), records(1, map[int]string{0: "fork"})); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-ended:
		t.Fatalf("nothing was started: %v", err)
	default:
	}
	p.Close()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// TestCloseDoesNotWait: a process that is told to end gets no time to say why it ends.
func TestCloseDoesNotWait(t *testing.T) {
	for range 5 { // it may have ended before anybody waits
		p := start(t, Config{waitDelay: time.Hour})
		if _, err := p.Call(t.Context(), act(t), records(1, nil)); err != nil {
			t.Fatal(err)
		}
		closed := make(chan struct{})
		go func() {
			p.Close()
			close(closed)
		}()
		select {
		case <-closed:
		case <-time.After(time.Minute):
			t.Fatal("Close waits for the process to end by itself")
		}
	}
}

func TestOutputIsBounded(t *testing.T) {
	var told []string
	l := &lineWriter{tell: func(line string) { told = append(told, line) }}
	for range 1000 {
		if _, err := l.Write([]byte("a\nb" + strings.Repeat("c", 2*maxLine) + "\n\n")); err != nil {
			t.Fatal(err)
		}
	}
	if len(told) < burst || len(told) > 2*burst || told[0] != "a" || len(told[1]) != maxLine {
		t.Errorf("%d lines: %.50q", len(told), told)
	}
	if _, err := l.Write([]byte("last")); err != nil || l.lastLine() != "last" {
		t.Errorf("the last line is %q, %v", l.lastLine(), err)
	}
}

// An answer that depends on the batch, the order, what came before or the time zone is found, and the record is named.
func TestANondeterministicAnswerIsFoundAndItsRecordNamed(t *testing.T) {
	both := Twice{start(t, Config{Env: []string{"TZ=UTC"}}), start(t, Config{Env: []string{"TZ=Asia/Tokyo"}})}
	a, err := both.Call(t.Context(), act(t), records(1000, map[int]string{5: "same"}))
	if err != nil {
		t.Fatal(err)
	}
	checkAll(t, a, 1000)
	for want, acts := range map[string]map[int]string{
		`{n: 7, said: "UTC"}, and on a second call: {n: 7, said: "Asia/Tokyo"}`: {7: "zone"},
		`{n: 8, said: "1"}, and on a second call: {n: 8, said: "2"}`:            {8: "count", 9: "count"},
	} {
		_, err := both.Call(t.Context(), act(t), records(20, acts))
		var fault *sheet.Fault
		if !errors.As(err, &fault) || !strings.Contains(err.Error(), want) || acts[fault.Record] == "" {
			t.Errorf("%v; want %s", err, want)
		}
	}
	_, err = both.Call(t.Context(), act(t), records(9, map[int]string{2: "die"}))
	var fault *sheet.Fault
	if !errors.As(err, &fault) || fault.Record != 2 {
		t.Errorf("%v; want record 2", err)
	}
}

// Each function is asked where it is, whichever of the processors that is; processors that have just been started are waited for.
func TestASetRoutesEachCallToTheProcessorOfItsFunction(t *testing.T) {
	set := Set{start(t, Config{Env: []string{"START=never"}}), start(t, Config{})}
	if err := set.Check(t.Context(), act(t)); err != nil {
		t.Fatal(err)
	}
	a, err := set.Call(t.Context(), act(t), records(3, nil))
	if err != nil {
		t.Fatal(err)
	}
	checkAll(t, a, 3)
	other := *act(t)
	other.Version = 7
	err = set.Check(t.Context(), &other)
	if !errors.Is(err, ErrFunction) || !strings.HasSuffix(err.Error(), "no such module") || !strings.HasPrefix(err.Error(), "tests.act has version 2 here, and the job asks for 7; ") {
		t.Error(err)
	}
	if err := (Set{}).Check(t.Context(), act(t)); !errors.Is(err, ErrFunction) || !strings.Contains(err.Error(), "no processors") {
		t.Error(err)
	}
}

func TestASetSpeaksOnlyOfTheProcessorThatWasMeant(t *testing.T) {
	set := Set{start(t, Config{Env: []string{"NAME=other"}}), start(t, Config{}), start(t, Config{})}
	process := *act(t)
	process.Version = 7
	for want, err := range map[string]error{
		"tests.act has version 2 here, and the job asks for 7":  set.Check(t.Context(), &process),
		"tests.acts has version 1 here, and the job asks for 3": set.CheckFold(t.Context(), &plan.Fold{Processor: "tests", Function: "acts", Version: 3}),
		"no processor is named cards, only other, tests":        set.CheckFold(t.Context(), &plan.Fold{Processor: "cards", Function: "acts"}),
	} {
		if !errors.Is(err, ErrFunction) || err.Error() != want {
			t.Errorf("%v; want %s", err, want)
		}
	}
}

func TestTheLastLineIsTheErrorAndNotItsStack(t *testing.T) {
	l := new(lineWriter)
	fmt.Fprint(l, "throw e;\n^\n\nError: Cannot find package\n    at load (a.js:1:1) {\n  code: 1\n}\n\nNode.js v20.1.0\n")
	if got := l.lastLine(); got != "Error: Cannot find package" {
		t.Error(got)
	}
}

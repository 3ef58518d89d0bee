package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// exact checks functions whose answers are known. Each SDK has them in a processor called Name:
//   - echo(text, whole, real, truth, raw) gives what it takes, each of which may be null;
//   - count(upto int) gives {n int}: 0, 1 and so on below upto; it raises the error "upto is out of range" below 0 and above 10,000;
//   - say(line text) prints the line to standard output, and gives it: {line text};
//   - fail(on text) gives {on text}. For the text "full disk" it raises the error of a write to a full disk instead. For "no end" it prints
//     "begun" and never returns. For "missing file" it raises ENOENT with that path. For "unavailable" it raises the error "try later", blamed
//     on a service, and for "invalid" a timeout that is blamed on the record.
var exact = []struct {
	function, name string
	run            func(context.Context, *trial) error
}{
	{"echo", "every value comes back as it was", echo},
	{"count", "no row, several, many, and a refusal with its reason", count},
	{"say", "what it prints to standard output breaks nothing", say},
	{"fail", "an error of the machine ends the process without an answer", ends("full disk", "no space left")},
	{"fail", "so does an error that the author blames on a service", ends("unavailable", "try later")},
	{"fail", "so does a missing file, outside a pipe", ends("missing file", "missing file")},
	{"fail", "in a pipe a missing file is refused, and what the author blames on the record is refused for certain", certain},
	{"fail", "a function that never returns ends with the process's standard input", noEnd},
}

func (t *trial) function(name string) (*processorv1.Function, error) {
	for _, f := range t.described.Functions {
		if f.Name == name {
			return f, nil
		}
	}
	return nil, fmt.Errorf("the UDF server lacks the test function %s, which this check calls", name)
}

// expect calls a function and compares each record's result.
func (t *trial) expect(ctx context.Context, name string, batch []record, want func(i int, r record, got answer) bool) error {
	f, err := t.function(name)
	if err != nil {
		return err
	}
	got, err := t.ask(ctx, f, batch)
	if err != nil {
		return err
	}
	for i, r := range batch {
		if !want(i, r, got[i]) {
			return fmt.Errorf("%s gave %v", brief(r), got[i])
		}
	}
	return nil
}

func echo(ctx context.Context, t *trial) error {
	f, err := t.function("echo")
	if err != nil {
		return err
	}
	return t.expect(ctx, "echo", records(f, 1_000), func(_ int, r record, got answer) bool {
		return got.rows == words(r)
	})
}

func count(ctx context.Context, t *trial) error {
	batch := []record{{int64(2)}, {int64(0)}, {int64(-1)}, {int64(10_000)}, {int64(1)}}
	return t.expect(ctx, "count", batch, func(_ int, r record, got answer) bool {
		upto := r[0].(int64)
		var b strings.Builder
		for n := range upto {
			fmt.Fprintf(&b, "(%d)", n)
		}
		return got.rows == b.String() && strings.Contains(got.reason, "upto is out of range") == (upto < 0)
	})
}

func say(ctx context.Context, t *trial) error {
	batch := slices.Repeat([]record{{"one line"}, {"Zürich 東京 🚕"}, {"a\x00b\r\n\x1b[31m"}}, 100)
	return t.expect(ctx, "say", batch, func(_ int, r record, got answer) bool { return got.rows == "("+word(r[0])+")" })
}

// ends returns a check that a text makes the function fail end its process, and that it names the error.
func ends(on, named string) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) error {
		f, err := t.function("fail")
		if err != nil {
			return err
		}
		got, err := t.ask(ctx, f, []record{{on}})
		if err == nil {
			return fmt.Errorf("it answered %v", got)
		}
		select {
		case <-t.process.ended:
		case <-ctx.Done():
			return errors.New("the UDF server is still running after a temporary failure of the test function `fail`; want the server to exit with status 75")
		}
		if status := t.process.cmd.ProcessState.ExitCode(); status != 75 {
			return fmt.Errorf("the UDF server's exit status is %d; want 75, which tells the node that the failure is temporary and the record must not be skipped", status)
		}
		said := strings.TrimSpace(t.process.output.String())
		if last := said[strings.LastIndex(said, "\n")+1:]; !strings.Contains(strings.ToLower(last), named) {
			return fmt.Errorf("the last line of the UDF server's output does not name the error that made the server exit: got %q, want a line that contains %q", last, named)
		}
		return nil
	}
}

func certain(ctx context.Context, t *trial) error {
	f, err := t.function("fail")
	if err != nil {
		return err
	}
	p, err := t.running(ctx)
	if err != nil {
		return err
	}
	r := request(f, []record{{"missing file"}, {"invalid"}, {nil}})
	r.Recorded = true
	responses, err := p.exchange(ctx, r)
	if err != nil || len(responses) != 1 {
		return errors.Join(errors.New("no answer"), err)
	}
	if x := responses[0].Refusals; len(x) != 3 || x[0].Certain || !x[1].Certain || !x[2].Certain {
		return fmt.Errorf("the test function `fail` must reject all three test records, but the UDF server returned the rejections %v. Want `certain` to be false for the first record, which fails on a missing file, and true for the other two, which are invalid", x)
	}
	return nil
}

func noEnd(ctx context.Context, t *trial) error {
	f, err := t.function("fail")
	if err != nil {
		return err
	}
	p, err := t.running(ctx)
	if err != nil {
		return err
	}
	stream, err := p.client.Map(ctx)
	if err != nil {
		return err
	}
	if err := stream.Send(request(f, []record{{"no end"}})); err != nil {
		return err
	}
	for !strings.Contains(p.printed(), "begun") {
		if !clock.Sleep(ctx, 10*time.Millisecond) || p.over() {
			return errors.New("the UDF server did not print the word `begun`. Make the test function print it when it is called, so that this check can tell that the call has started")
		}
	}
	_, err = t.endOfInput(ctx)
	return err
}

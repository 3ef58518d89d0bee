package processor

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/watershed-db/watershed/processor/conformance"
)

// TestMain makes a processor of this program where a test starts it as one.
func TestMain(m *testing.M) {
	if os.Getenv("WATERSHED_SOCKET") != "" {
		Serve(conformance.Name, Map("echo", 1, echo), FlatMap("count", 2, count), Map("say", 1, say), Map("fail", 1, failing).MaxBatch(1000),
			Fold("script", 3, script))
	}
	os.Exit(m.Run())
}

type all struct {
	Text  *string
	Whole *int64
	Real  *float64
	Truth *bool
	Raw   []byte
}

func echo(r all) (all, error) { return r, nil }

type upto struct{ Upto int64 }

type number struct{ N int64 }

func count(r upto) ([]number, error) {
	if r.Upto < 0 || r.Upto > 10_000 {
		return nil, errors.New("upto is out of range")
	}
	rows := make([]number, r.Upto)
	for i := range rows {
		rows[i].N = int64(i)
	}
	return rows, nil
}

type line struct{ Line string }

func say(r line) (line, error) {
	fmt.Println(r.Line)
	return r, nil
}

type failure struct {
	On string
}

func failing(r failure) (failure, error) {
	switch r.On {
	case "no end":
		fmt.Println("begun")
		select {}
	case "unavailable":
		return r, Unavailable(errors.New("try later"))
	case "missing file":
		return r, &os.PathError{Op: "open", Path: "missing file", Err: syscall.ENOENT}
	case "invalid":
		return r, Invalid(fmt.Errorf("as told: %w", context.DeadlineExceeded))
	case "full disk":
		return r, fmt.Errorf("keep the answer: %w", &os.PathError{Op: "write", Path: "cache", Err: syscall.ENOSPC})
	}
	return r, nil
}

type tally struct {
	Sum  int64
	Pad  string
	Lost any `json:",omitempty"`
}

type order struct {
	Do string
	N  int64
}

type told struct {
	What string
	N    float64
}

func script(state *tally, e Event[order], out *Out[told]) error {
	if e.Record == nil {
		switch out.Give(told{"timer " + e.Timer, float64(e.Time)}); e.Timer {
		case "loop":
			out.Timer("loop", e.Time)
		case "twice":
			out.Timer("last", e.Time+10)
		}
		return nil
	}
	n := e.Record.N
	switch do, name, _ := strings.Cut(e.Record.Do, " "); do {
	case "add", "raise":
		state.Sum += n
		if out.Give(told{"sum", float64(state.Sum)}); do == "raise" {
			out.Timer("never", n)
			return errors.New("as told")
		}
	case "set":
		out.Timer(name, n)
	case "cancel":
		out.Cancel(name)
	case "forget":
		out.Forget()
	case "timers":
		for i := range n {
			out.Timer(fmt.Sprint(i), e.Time+1_000_000)
		}
	case "say":
		out.Give(told{fmt.Sprint(e.Key["k"], map[bool]string{true: " late"}[e.Late]), float64(e.Time)})
	case "grow":
		state.Pad = strings.Repeat("x", int(n))
	case "lose":
		state.Lost = n
	case "rows":
		out.Rows = make([]told, n)
	case "nan":
		out.Give(told{"", math.NaN()})
	case "sleep":
		<-time.After(time.Duration(n) * time.Millisecond)
	}
	return nil
}

func TestAStateThatJSONWouldLoseIsAMistake(t *testing.T) {
	f := Fold("f", 1, func(*struct{ sum int }, Event[order], *Out[told]) error { return nil })
	if f.mistake == nil || !strings.Contains(f.mistake.Error(), "sum is not exported") {
		t.Error(f.mistake)
	}
}

func TestWhatJSONChangesInAStateIsNamed(t *testing.T) {
	type inner struct {
		n     int
		Cache func() `json:"-"`
	}
	type outer struct {
		At   time.Time
		List []inner
		By   map[string]any
		Raw  []byte
	}
	for want, state := range map[string]outer{
		"":                             {At: time.Unix(1, 0), List: []inner{{}}, By: map[string]any{"a": []any{1.5, nil}}, Raw: []byte{255}},
		".List[...].n is not exported": {List: []inner{{n: 1}}},
		".By[...] is an interface that holds int": {By: map[string]any{"a": 1}},
		".By has a key that is not UTF-8":         {By: map[string]any{"\xff": true}},
	} {
		if got, _, _ := strings.Cut(changed(reflect.ValueOf(&state)), ","); got != want {
			t.Errorf("%q; want %q", got, want)
		}
	}
}

func TestTheGoSDKPassesTheConformanceChecks(t *testing.T) {
	err := conformance.Run(context.Background(), []string{os.Args[0]}, func(r conformance.Result) {
		if t.Logf("%s: %s: %s", r.Function, r.Check, r.Note); r.Err != nil {
			t.Errorf("%s: %s: %v", r.Function, r.Check, r.Err)
		}
	})
	if err != nil {
		t.Error(err)
	}
}

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	processor "github.com/watershed-db/watershed/processor/sdk/go"
)

type number struct{ N int64 }

type digit struct {
	Digit string
	N     int64
}

// serveDigits makes this process a processor, one that does not live long: in the middle of a batch it ends. Its function gives a row for each
// digit of a number, none for multiples of 7, and refuses those of 11.
func serveDigits() {
	if log := os.Getenv(faultLogEnv); log != "" {
		serveFaultyProcessor(log)
	}
	if file := os.Getenv(releaseEnv); file != "" {
		serveRelease(file)
	}
	called := 0
	processor.Serve("numbers", processor.FlatMap("digits", 1, func(in number) ([]digit, error) {
		if called++; called == 5000 {
			fmt.Println("that was enough")
			os.Exit(9)
		}
		switch {
		case in.N%7 == 0:
			return nil, nil
		case in.N%11 == 0:
			return nil, errors.New("a multiple of 11")
		}
		var out []digit
		for _, d := range fmt.Sprint(in.N) {
			out = append(out, digit{string(d), in.N})
		}
		return out, nil
	}), drawing(1), drawing(2), mixes())
}

const digitsJob = `name: digits
sources:
  - topic: numbers
    format: json
    time: {field: ts, unit: ms}
    process:
      call: numbers.digits
      version: 1
      takes: {n: int}
      gives: {digit: text, n: int}
    key: [digit]
    aggregates: {count: count(), sum: sum(n)}
window: {global: true}
`

// revision matches what rows of a region tell beside those of run.
var revision = regexp.MustCompile(`,"revision":.*}`)

// TestFunctionsCountOnceInTwoRegions: processes with functions end again and again in both regions, and both have the rows of run.
func TestFunctionsCountOnceInTwoRegions(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	job := writeJob(t, digitsJob)
	d := startDev(t, filepath.Join(dir, "deployment"), "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--partitions", "2",
		"--job", job, "--processor", self)
	args := []string{"run", "--job", job, "--once", "--allow-skipped", "--processor", self}
	for i, region := range []string{east, west} {
		var lines strings.Builder
		for n := range 15_000 {
			fmt.Fprintf(&lines, "{\"ts\":%d,\"n\":%d}\n", n, 2*n+i)
		}
		file := filepath.Join(dir, region)
		if err := os.WriteFile(file, []byte(lines.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		must(t, "produce", region+"/numbers", file, "--data", d.dir)
		args = append(args, "--input", region+"/numbers="+file)
	}
	want := string(must(t, args...))
	if strings.Count(want, "\n") != 10 {
		t.Fatalf("run gives %s", want)
	}
	another := writeJob(t, strings.NewReplacer("name: digits", "name: another", "version: 1", "version: 2").Replace(digitsJob))
	watershed(t, nil, append([]string{"job", "apply", another}, d.endpoint(east)...)...).refused(t, 1,
		"can't call numbers.digits", "has version 1 here, and the job asks for 2")
	for _, region := range []string{east, west} {
		await(t, settleWithin, "the rows of "+region, func() (bool, string) {
			r := watershed(t, nil, append([]string{"query", "digits", "--output", "jsonl"}, d.endpoint(region)...)...)
			return revision.ReplaceAllString(string(r.stdout), "}") == want, fmt.Sprintf("%s%swant %s", r.stdout, r.stderr, want)
		})
	}
}

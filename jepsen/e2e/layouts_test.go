package e2e

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

var (
	recordRelease = flag.String("layouts.record", "", "the release whose layouts to record, from the binary in "+binaryEnv)
	recordEdition = flag.String("layouts.edition", "", "the edition in which to record them")

	// layoutReleases are in order. Each has a recording in layoutData, and a directory with the job files that it is the first to run.
	layoutReleases = []string{"8bd1cb2", "a4078d4", "139ff7e5", "23dfad1a", "cb6af059", "aa47196d"}
	// layoutEditions names the release that brought each edition. That and each later one also have a recording in the edition.
	layoutEditions = map[string]string{"2027": "aa47196d"}
)

const layoutData = "testdata/layouts/"

// hasFeaturesOf reports whether a release is another one, or follows it.
func hasFeaturesOf(release, other string) bool {
	return slices.Index(layoutReleases, release) >= slices.Index(layoutReleases, other)
}

// A recording never changes to make this test pass: a different layout needs a new option. To record a new release, or a new job file with
// each release that runs it:
//
//	WATERSHED_BINARY=/path/of/release go test ./jepsen/e2e -run TestOutputLayoutsMatchEachRelease -layouts.record COMMIT [-layouts.edition YEAR]
func TestOutputLayoutsMatchEachRelease(t *testing.T) {
	t.Parallel()
	binary(t)
	if *recordRelease != "" {
		recordLayouts(t, *recordRelease, *recordEdition)
		return
	}
	compare := func(t *testing.T, releases []string, edition string, flags ...string) {
		t.Parallel()
		newest := releases[len(releases)-1]
		d := startLayoutDev(t, newest, append(flags, editionFlags(edition)...)...)
		readers := d.applyCorpus(newest)
		for _, release := range releases {
			recorded := recordedLayouts(t, recordingOf(release, edition))
			if d.pulsar == nil {
				maps.DeleteFunc(recorded, func(name, _ string) bool { return strings.HasSuffix(name, " in pulsar") })
			}
			if release == newest && len(recorded) != len(readers) {
				t.Fatalf("%d layouts of %s are recorded, and the corpus has %d", len(recorded), release, len(readers))
			}
			awaitLayouts(t, release, readers, recorded)
		}
	}
	t.Run("default", func(t *testing.T) {
		compare(t, lists.Filter(layoutReleases, func(release string) bool { return release != "139ff7e5" }), "")
	})
	t.Run("139ff7e5", func(t *testing.T) { compare(t, layoutReleases[:3], "", "--compatibility", "139ff7e5") })
	for edition, since := range layoutEditions {
		t.Run(edition, func(t *testing.T) { compare(t, layoutReleases[slices.Index(layoutReleases, since):], edition) })
	}
}

func editionFlags(edition string) []string {
	if edition == "" {
		return nil
	}
	return []string{"--edition", edition}
}

// recordingOf returns the file with a release's layouts in an edition, or without one.
func recordingOf(release, edition string) string {
	if edition == "" {
		return layoutData + release + ".txt"
	}
	return layoutData + release + "-" + edition + ".txt"
}

// Each job has one sink, so only that sink's target can tell the layout.
func TestASinkKeepsTheLayoutThatItsTargetHas(t *testing.T) {
	t.Parallel()
	binary(t)
	const release = "139ff7e5"
	d := startLayoutDev(t, release, "--compatibility", release)
	files, readers := map[string]string{}, layoutReaders{}
	for base, kinds := range map[string][]string{"shelves": {"json", "postgres", "jsonl", "valkey"}, "numbers": {"avro", "protobuf"}, "money": {"parquet"}} {
		for _, sink := range d.sinks(release) {
			if name := base + sink.name; slices.Contains(kinds, sink.name) {
				text := strings.Replace(layoutFile(t, release+"/"+base+".sql"), base, name, 1)
				files[name] = d.prepare(name+".sql", text, readers, sink)
				d.job("apply", files[name])
			}
		}
	}
	before := readers.settled(t)
	d.stop()
	d.start(d.flags...)
	for name, file := range files {
		if said := d.job("apply", file, "--output", "json"); !strings.Contains(strings.ReplaceAll(said, " ", ""), `"changed":false`) {
			t.Errorf("the unchanged file of %s: %s", name, said)
		}
		d.job("replay", name, "--job", file)
		d.job("delete", name)
		if said := d.job("apply", file, "--output", "json"); !strings.Contains(said, "keeps the columns, types and keys") {
			t.Errorf("a new job %s: %s", name, said)
		}
		if said := d.job("show", name, "--output", "json"); strings.Contains(said, "watershed job replay") {
			t.Errorf("a replay of %s would change nothing: %s", name, said)
		}
	}
	d.produce("stock", strings.Replace(layoutFile(t, "stock.jsonl"), "top", "low", 1))
	for name, layout := range before {
		before[name] = strings.ReplaceAll(layout, `"top"`, `"low"`)
	}
	awaitLayouts(t, release, readers, before)
}

// layoutReaders describe what consumers get, by job and sink, or by query. Each returns "" while there is no row.
type layoutReaders map[string]func() string

// settled returns the descriptions once all have a row, and none has changed for several intervals of the sinks.
func (r layoutReaders) settled(t *testing.T) map[string]string {
	found, changed := map[string]string{}, time.Now()
	await(t, settleWithin, "rows in all sinks", func() (bool, string) {
		for _, name := range lists.SortedKeys(r) {
			now := r[name]()
			if now == "" {
				return false, "none for " + name
			}
			if now != found[name] {
				found[name], changed = now, time.Now()
			}
		}
		return time.Since(changed) > 3*time.Second, "they still change"
	})
	return found
}

// awaitLayouts waits until each layout is the wanted one, and empties want.
func awaitLayouts(t *testing.T, release string, readers layoutReaders, want map[string]string) {
	await(t, settleWithin, "the layouts of "+release, func() (bool, string) {
		var differences strings.Builder
		for _, name := range lists.SortedKeys(want) {
			if readers[name] == nil {
				t.Fatalf("the corpus has lost %s", name)
			}
			if got := readers[name](); got == want[name] {
				delete(want, name)
			} else {
				fmt.Fprintf(&differences, "\n%s\n got %s\nwant %s", name, got, want[name])
			}
		}
		return len(want) == 0, differences.String()
	})
}

func recordLayouts(t *testing.T, release, edition string) {
	if os.Getenv(binaryEnv) == "" || !slices.Contains(layoutReleases, release) {
		t.Fatalf("want one of %v, with its binary in %s", layoutReleases, binaryEnv)
	}
	all := recordedLayouts(t, recordingOf(release, edition)) // those of Pulsar stay if there is no broker
	maps.Copy(all, startLayoutDev(t, release, editionFlags(edition)...).applyCorpus(release).settled(t))
	var text []byte
	for _, name := range lists.SortedKeys(all) {
		text = fmt.Appendf(text, "%s\t%s\n", name, all[name])
	}
	noError(t, os.WriteFile(recordingOf(release, edition), text, 0o644))
}

func recordedLayouts(t *testing.T, recording string) map[string]string {
	text, err := os.ReadFile(recording)
	if *recordRelease == "" || !os.IsNotExist(err) {
		noError(t, err)
	}
	recorded := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, layout, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		recorded[name] = layout
	}
	return recorded
}

func layoutFile(t testing.TB, name string) string {
	text, err := os.ReadFile(layoutData + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// applyCorpus applies the job files that a release can run. Each job sends one row.
func (d *layoutDev) applyCorpus(release string) layoutReaders {
	readers := layoutReaders{}
	queries := strings.Split(strings.TrimSpace(layoutFile(d.t, "queries.sql")), "\n")
	for _, since := range layoutReleases[:slices.Index(layoutReleases, release)+1] {
		entries, err := os.ReadDir(layoutData + since)
		noError(d.t, err)
		sinks := d.sinks(release)
		if hasFeaturesOf(since, "23dfad1a") {
			sinks = append(sinks, d.flatSinks()...)
		}
		if hasFeaturesOf(since, "aa47196d") {
			sinks = append(sinks, layoutSink{"flatfiles", "files", "target=lake path=JOB-flatfiles every=1s form=append", d.inParquet})
		}
		for _, e := range entries {
			d.job("apply", d.prepare(e.Name(), layoutFile(d.t, since+"/"+e.Name()), readers, sinks...))
			queries = append(queries, "SELECT * FROM "+strings.TrimSuffix(e.Name(), filepath.Ext(e.Name()))+" LIMIT 0")
		}
	}
	if hasFeaturesOf(release, "139ff7e5") {
		for _, query := range queries {
			readers[query] = func() string { return d.queried(query) }
		}
	}
	return readers
}

// prepare writes a job file with its sources and some sinks, creates their topics, and adds their readers. It returns the file's path.
// A script of another engine has its own sources, and writes to the first sink.
func (d *layoutDev) prepare(file, text string, readers layoutReaders, sinks ...layoutSink) string {
	name, language, _ := strings.Cut(file, ".")
	switch {
	case strings.Contains(text, "INSERT INTO"):
		sinks = sinks[:1]
	case language == "sql":
		for source := range strings.Lines(layoutFile(d.t, "sources.sql")) {
			if strings.Contains(text, strings.Fields(source)[2]) {
				text = source + text
			}
		}
		text += strings.Join(lists.Map(sinks, layoutSink.sql), "\n")
	default:
		text += "emit: {sinks: [" + strings.Join(lists.Map(sinks, layoutSink.yaml), ", ") + "]}\n"
	}
	for _, s := range sinks {
		target := name + "-" + s.name
		d.createTarget(s.kind, target)
		readers[name+" in "+s.name] = func() string { return masked(s.read(target)) }
	}
	path := filepath.Join(d.t.TempDir(), file)
	noError(d.t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "JOB", name)), 0o600))
	return path
}

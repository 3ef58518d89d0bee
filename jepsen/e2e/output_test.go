package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/oracle"
)

// emitted is a row as a sink got it, of one identity the last by (epoch, revision, complete).
type emitted struct {
	row
	epoch uint64
	value string
	// retracted says that it takes the row back; it ranks as a complete one.
	retracted bool
}

// follows reports whether e ranks above another row of its identity.
func (e emitted) follows(o emitted) bool {
	if e.epoch != o.epoch {
		return e.epoch > o.epoch
	}
	if e.revision != o.revision {
		return e.revision > o.revision
	}
	return e.complete && !o.complete
}

func header(rec *kgo.Record, name string) string {
	for _, h := range rec.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

// checkOutputs checks the topics of the loads that have some.
func (k *loadedDeployment) checkOutputs() {
	k.t.Helper()
	for _, l := range k.loads {
		switch l.extra {
		case sinkPart:
			k.checkSink(l.job, "e2e-rows")
		case windowsPart:
			k.checkStanding([]*caseLoad{l}, true) // a region may have taken a copy of the state
		case sidePart:
			k.checkAsides(l, "e2e-late", "e2e-implausible", "e2e-invalid")
		}
	}
}

// closed lists by identity the rows of closed windows, as a sink is to have them.
func (k *loadedDeployment) closed(job string) map[string]string {
	k.t.Helper()
	answer, err := k.query(east, job, "--closed")
	if err != nil {
		k.t.Fatal(err)
	}
	rows := map[string]string{}
	for _, raw := range answer.Rows {
		r := parseRow(k.t, raw)
		if !r.complete {
			k.t.Errorf("a closed row is not complete: %s", raw)
		}
		rows[identity(r)] = fmt.Sprintf(`%s,"revision":%d,"complete":%t}`, strings.TrimSuffix(r.line, "}"), r.revision, r.complete)
	}
	return rows
}

// logSink tells apart rows that the job has not sent from rows that an open transaction keeps from consumers.
func (k *loadedDeployment) logSink(job, topic string) {
	k.t.Helper()
	for _, region := range k.regions() {
		admin := kadm.NewClient(k.clients[region])
		ends, errEnds := admin.ListEndOffsets(k.t.Context(), topic)
		stable, errStable := admin.ListCommittedOffsets(k.t.Context(), topic)
		shown := watershed(k.t, nil, append([]string{"job", "show", job, "--output", "table"}, k.endpoint(region)...)...)
		k.t.Logf("%s/%s ends at %v, and consumers may read to %v (%v)\n%s%s", region, topic, ends.KOffsets(), stable.KOffsets(), errors.Join(errEnds, errStable),
			shown.stdout, shown.stderr)
	}
}

// checkSink reads the topic in all regions, since an owner whose broker is down flips. In each, every
// version of a row ranks above the one before, so that none is there
// twice; of every row of a closed window the last one is what a query gives, and no complete row is there beside. More windows may close meanwhile, when a source turns idle; and rows
// of open ones may be there that are not complete, when a region was out of reach.
func (k *loadedDeployment) checkSink(job, topic string) {
	k.t.Helper()
	want := k.closed(job)
	if len(want) == 0 {
		k.t.Fatal("no window has closed")
	}
	last, matching, records := map[string]emitted{}, 0, 0
	defer func() {
		if matching < len(want) {
			k.logSink(job, topic)
		}
	}()
	inRegion := map[[2]string]emitted{} // the last version, by region and identity
	k.consumeAll(k.regions(), settleWithin, "all closed rows in "+topic, func(region string, rec *kgo.Record) (bool, string) {
		records++
		e := k.parseEmitted(rec, job)
		id := identity(e.row)
		if before, ok := inRegion[[2]string{region, id}]; ok && !e.follows(before) {
			k.t.Errorf("%s (epoch %d) comes after %s (epoch %d)", e.value, e.epoch, before.value, before.epoch)
		}
		inRegion[[2]string{region, id}] = e
		before, ok := last[id]
		if ok && !e.follows(before) {
			return matching == len(want), fmt.Sprintf("%d of %d rows are there", matching, len(want))
		}
		if ok && before.value == want[id] {
			matching--
		}
		if e.value == want[id] {
			matching++
		}
		last[id] = e
		return matching == len(want), fmt.Sprintf("%d of %d rows are there", matching, len(want))
	}, topic)
	k.t.Logf("%d records in %s for %d closed rows", records, topic, len(want))
	now := k.closed(job)
	for id, e := range last {
		if now[id] != e.value && e.complete && !(e.retracted && now[id] == "") {
			k.t.Errorf("%s was emitted as complete; a query gives %q", e.value, now[id])
		}
	}
}

func identity(r row) string {
	var bounds string
	if i := strings.Index(r.line, `,"key":`); i >= 0 {
		bounds = r.line[:i]
	}
	return bounds + r.key
}

func (k *loadedDeployment) parseEmitted(rec *kgo.Record, job string) emitted {
	k.t.Helper()
	e, raw := emitted{epoch: k.epochOf(rec), value: string(rec.Value)}, rec.Value
	if before, ok := strings.CutSuffix(e.value, `"retracted":true}`); ok { // a row changed that having hides, as after a region was out of reach
		e.retracted, raw = true, []byte(before+`"complete":true}`)
	}
	e.row = parseRow(k.t, raw)
	if header(rec, "job") != job || len(header(rec, "generation")) != 32 {
		k.t.Errorf("headers %v, want those of job %s", rec.Headers, job)
	}
	if string(rec.Key) != e.key {
		k.t.Errorf("key %s of a row with key %s", rec.Key, e.key)
	}
	return e
}

// epochOf returns the epoch under which a row was sent.
func (k *loadedDeployment) epochOf(rec *kgo.Record) uint64 {
	k.t.Helper()
	epoch, err := strconv.ParseUint(header(rec, "epoch"), 10, 64)
	if err != nil {
		k.t.Errorf("header epoch: %v", err)
	}
	return epoch
}

// checkAsides reads the side outputs of both regions: every record that the oracle puts aside is there as it was, with
// its reason, once, and no other.
func (k *loadedDeployment) checkAsides(l *caseLoad, topics ...string) {
	k.t.Helper()
	res, err := l.oracle.Run(l.logs)
	if err != nil {
		k.t.Fatal(err)
	}
	for _, region := range k.regions() {
		k.checkAside(l, region, res.Aside, topics)
	}
}

func (k *loadedDeployment) checkAside(l *caseLoad, region string, aside []oracle.Aside, topics []string) {
	k.t.Helper()
	want := map[string][]byte{}
	for _, a := range aside {
		if a.Source.Region != region {
			continue
		}
		for _, p := range l.logs {
			if p.Region == region && p.Topic == a.Source.Topic && p.Number == a.Source.Partition {
				want[fmt.Sprintf("%s %d %d", a.Reason, p.Number, a.Offset)] = p.Records[a.Offset].Value
			}
		}
	}
	if len(want) == 0 {
		k.t.Fatalf("%s puts nothing aside in %s", l.job, region)
	}
	seen := map[string]bool{}
	k.consume(region, settleWithin, "the side outputs of "+region, func(rec *kgo.Record) (bool, string) {
		reason, _, _ := strings.Cut(header(rec, "reason"), ":")
		source := header(rec, "source")
		partition := -1
		for _, p := range l.logs {
			if strings.Contains(source, fmt.Sprintf("%s/%d", l.topics[p.Topic], p.Number)) {
				partition = p.Number
			}
		}
		id := fmt.Sprintf("%s %d %s", reason, partition, header(rec, "offset"))
		switch value, ok := want[id]; {
		case !ok:
			k.t.Errorf("%s (source %q) is aside and should not be", id, source)
		case !bytes.Equal(value, rec.Value):
			k.t.Errorf("%s holds %q, not %q", id, rec.Value, value)
		case !strings.HasSuffix(rec.Topic, reason):
			k.t.Errorf("%s is in %s", id, rec.Topic)
		case seen[id]:
			k.t.Errorf("%s is aside twice", id)
		}
		seen[id] = true
		return len(seen) == len(want), fmt.Sprintf("%d of %d records are there", len(seen), len(want))
	}, topics...)
}

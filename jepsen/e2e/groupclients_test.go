package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/child"
)

// groupClient joins a group, reads n records of groupTopics, commits and leaves. Each record is a line as recordLine makes it.
// The mirror may skip outdated upserts before it has joined, so it also leaves after 20 seconds without the rest.
type groupClient func(ctx context.Context, brokers, group, reset string, n int) ([]string, error)

// recordLine has the format of Kafka's console consumer.
func recordLine(key, value []byte) string {
	return cmp.Or(string(key), "null") + "\t" + cmp.Or(string(value), "null")
}

func withFranzGo(ctx context.Context, brokers, group, reset string, n int) (lines []string, err error) {
	start := kgo.NewOffset().AtEnd()
	if reset == "earliest" {
		start = kgo.NewOffset().AtStart()
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.ConsumerGroup(group), kgo.ConsumeTopics(groupTopics...),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(start))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	polling, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for len(lines) < n && polling.Err() == nil {
		cl.PollFetches(polling).EachRecord(func(r *kgo.Record) { lines = append(lines, recordLine(r.Key, r.Value)) })
	}
	return lines, cl.CommitUncommittedOffsets(ctx)
}

func groupPython() string { return cmp.Or(os.Getenv("WATERSHED_PYTHON"), "python3") }

func withLibrdkafka(ctx context.Context, brokers, group, reset string, n int) ([]string, error) {
	args := append([]string{"testdata/groups/consume.py", brokers, group, reset, strconv.Itoa(n)}, groupTopics...)
	return printedRecords(exec.CommandContext(ctx, groupPython(), args...))
}

func withJava(ctx context.Context, brokers, group, reset string, n int) ([]string, error) {
	return printedRecords(exec.CommandContext(ctx, "bash", "../kafka/kafka.sh", "tool", "consumer.ConsoleConsumer",
		"--bootstrap-server", brokers, "--group", group, "--include", strings.Join(groupTopics, "|"), "--max-messages", strconv.Itoa(n),
		"--timeout-ms", "20000", "--isolation-level", "read_committed", "--consumer-property", "auto.offset.reset="+reset, "--property", "print.key=true"))
}

func printedRecords(cmd *exec.Cmd) (lines []string, err error) {
	stderr := new(child.Tail)
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, stderr)
	}
	for line := range strings.SplitSeq(string(out), "\n") {
		if strings.HasPrefix(line, "{") || strings.HasPrefix(line, "null\t") {
			lines = append(lines, line)
		}
	}
	return lines, nil
}

// heldRows is what a consumer makes of records: the last value of each key, and how often it has got each appended row.
type heldRows map[string]string

const onlyOnce = "+"

func (h heldRows) take(lines []string) heldRows {
	for _, line := range lines {
		switch key, value, _ := strings.Cut(line, "\t"); {
		case key == "null":
			h[value] += onlyOnce
		case value == "null":
			delete(h, key)
		default:
			h[key] = value
		}
	}
	return h
}

// equals reports whether a consumer has exactly some rows, or else names a difference.
func (h heldRows) equals(want heldRows) (bool, string) {
	for _, rows := range []heldRows{h, want} {
		for key := range rows {
			if h[key] != want[key] {
				return false, fmt.Sprintf("%s is %q, want %q (%d rows, want %d)", key, h[key], want[key], len(h), len(want))
			}
		}
	}
	return true, ""
}

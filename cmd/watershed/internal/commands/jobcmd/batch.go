package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// batch is what one call applies: a job or a pipe, or those of one file in SQL, or of a project.
type batch []*sqljob.File

// maxBatchBytes keeps a batch within the largest message that a node takes.
const maxBatchBytes = 16 << 20

// takes reports whether a file belongs at the end of the batch.
func (b batch) takes(next *sqljob.File) bool {
	size := len(next.Text)
	for _, f := range b {
		if together := f.Name == next.Name || (f.InProject && next.InProject); !together || f.Job == next.Job {
			return false
		}
		size += len(f.Text)
	}
	return size <= maxBatchBytes && len(b) < sqljob.MaxResults
}

func (b batch) acceptsMissingHistory() bool {
	return slices.ContainsFunc(b, func(f *sqljob.File) bool { return f.AcceptsMissingHistory })
}

// name names the batch in messages.
func (b batch) name() string {
	if b[0].InProject {
		return "the project"
	}
	return b[0].Name
}

func (b batch) request(replayed map[*sqljob.File]bool) []*watershedv1.JobFile {
	return lists.Map(b, func(f *sqljob.File) *watershedv1.JobFile {
		return &watershedv1.JobFile{File: f.Text, Pipe: f.Pipe, Replay: replayed[f], FileName: f.Name}
	})
}

// batchesOf groups files that are each valid, and has the node check each group as a whole. replayed are those that need a replay.
func batchesOf(ctx context.Context, c *client.Client, files []*sqljob.File, replayed map[*sqljob.File]bool) (batches []batch, _ error) {
	for rest := batch(files); len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[:n].takes(rest[n]) {
			n++
		}
		parts, err := rest[:n].check(ctx, c, replayed)
		if err != nil {
			return nil, fmt.Errorf("nothing was applied: %w", err)
		}
		batches = append(batches, parts...)
		rest = rest[n:]
	}
	return batches, nil
}

// check fails if the batch would be refused. It returns the batch, or the parts in which that must be applied.
func (b batch) check(ctx context.Context, c *client.Client, replayed map[*sqljob.File]bool) ([]batch, error) {
	if len(b) == 1 {
		return []batch{b}, nil
	}
	answer, err := c.ValidateWith(ctx, &watershedv1.ValidateJobRequest{FileName: b[0].Name, Together: b.request(replayed), AcceptMissingHistory: b.acceptsMissingHistory()})
	switch {
	case err != nil:
		return nil, fmt.Errorf("validate %s: %w", b.name(), err)
	case answer.GetProblems() != nil:
		return nil, errors.New(strings.Join(answer.GetProblems(), "\n"))
	case answer.GetFindings().GetRefusal() != "":
		return nil, fmt.Errorf("%s: %s", b.name(), answer.GetFindings().GetRefusal())
	}
	pipes := slices.IndexFunc(b, func(f *sqljob.File) bool { return !f.Pipe })
	if pipes > 0 && slices.ContainsFunc(b, func(f *sqljob.File) bool { return replayed[f] }) { // a replay may read what they write
		return []batch{b[:pipes], b[pipes:]}, nil
	}
	return []batch{b}, nil
}

// applyEach applies batches up to the first that fails, and says how far it has come. Within a batch, the node says that.
func (k registered) applyEach(cmd *cobra.Command, f output.Format, batches []batch, apply func(batch) ([]applyResult, error)) error {
	var done []applyResult
	for _, b := range batches {
		results, err := apply(b)
		if b[0].Several && (errors.Is(err, client.ErrNoAnswer) || errors.Is(err, context.Canceled)) {
			cli.Tell(cmd, b.name()+": it is not known whether its jobs are applied: run the command again to complete it")
		}
		if err != nil && len(batches) > 1 && b[0].Several {
			err = fmt.Errorf("%w%s", err, sqljob.Stopped(slices.Concat(batches...), len(done), len(done)+len(b)))
		}
		if err != nil {
			return errors.Join(k.printApplications(cmd, f, done), err)
		}
		done = append(done, results...)
	}
	return k.printApplications(cmd, f, done)
}

func (k registered) applyBatch(ctx context.Context, c *client.Client, b batch) (results []applyResult, _ error) {
	if only := b[0]; len(b) == 1 && !only.AcceptsMissingHistory {
		answer, err := k.of(only).apply(c, ctx, only.Name, only.Text)
		if err != nil {
			return nil, fmt.Errorf("apply %s: %w", only.Label(), err)
		}
		return []applyResult{k.resultOf(only, answer)}, nil
	}
	answer, err := c.ApplyWith(ctx, &watershedv1.ApplyJobRequest{FileName: b[0].Name, Together: b.request(nil), AcceptMissingHistory: b.acceptsMissingHistory()})
	switch {
	case err != nil:
		return nil, fmt.Errorf("apply %s: %w", b.name(), err)
	case len(answer.GetResults()) != len(b):
		return nil, fmt.Errorf("apply %s: the node returned results for %d of %d jobs; check with `watershed job list` which jobs were applied", b.name(), len(answer.GetResults()), len(b))
	}
	for i, one := range answer.GetResults() {
		results = append(results, k.resultOf(b[i], one))
	}
	return results, nil
}

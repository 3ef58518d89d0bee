package runcmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// runViews runs the jobs of a file that has several, one after the other. Their rows wait in a temporary file, since a later one may fail.
func (o *runOptions) runViews(ctx context.Context, files []*sqljob.File, cfg bounded.Config, format output.Format, stdout, stderr io.Writer) error {
	inputs, err := inputsOfViews(files, cfg.Inputs)
	if err != nil {
		return err
	}
	if o.view != "" {
		file, err := sqljob.Pick(files, o.view)
		if err != nil {
			return err
		}
		cfg.Inputs = inputs[file]
		return o.runFile(ctx, file, cfg, format, stdout, stderr)
	}
	if err := o.checkViews(cfg.Inputs, inputs, format); err != nil {
		return err
	}
	held, err := os.CreateTemp("", "watershed-rows-*")
	if err != nil {
		return err
	}
	defer held.Close()
	if err := os.Remove(held.Name()); err != nil {
		return err
	}
	var incomplete error // of the first such job, whose rows are printed with the others
	for _, file := range files {
		cfg.Inputs = inputs[file]
		switch err := o.runView(ctx, file, cfg, format, held, stderr); {
		case errors.Is(err, errIncomplete):
			incomplete = cmp.Or(incomplete, fmt.Errorf("%s: %w", file.Job, err))
		case err != nil:
			return fmt.Errorf("%s: %w", file.Job, err)
		}
	}
	if _, err := held.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if format == output.JSON {
		return cmp.Or(printAsArray(stdout, held), incomplete)
	}
	_, err = io.Copy(stdout, held)
	return cmp.Or(err, incomplete)
}

// runView runs one of several jobs, and says in its rows and messages which one.
func (o *runOptions) runView(ctx context.Context, file *sqljob.File, cfg bounded.Config, format output.Format, rows, stderr io.Writer) error {
	o.label = file.Job + ": "
	w := bufio.NewWriter(rows)
	if format == output.Table {
		fmt.Fprintf(w, "%s:\n", file.Job)
		return cmp.Or(o.runFile(ctx, file, cfg, format, w, stderr), w.WriteByte('\n'), w.Flush())
	}
	named := &namedRows{w: w, begin: fmt.Sprintf(`{"$job":%q,`, file.Job)}
	return cmp.Or(o.runFile(ctx, file, cfg, output.Lines, named, stderr), w.Flush())
}

// inputsOfViews returns the inputs that each job reads. It fails for one that none reads.
func inputsOfViews(files []*sqljob.File, all []bounded.Input) (map[*sqljob.File][]bounded.Input, error) {
	inputs := map[*sqljob.File][]bounded.Input{}
	unread := slices.Clone(all)
	for _, file := range files {
		j, err := file.Plan()
		if err != nil {
			return nil, err
		}
		isRead := func(in bounded.Input) bool {
			return slices.ContainsFunc(j.Sources(), func(s plan.Input) bool { return reads(s, in) })
		}
		inputs[file] = lists.Filter(all, isRead)
		unread = slices.DeleteFunc(unread, isRead)
	}
	if len(unread) > 0 {
		return nil, fmt.Errorf("%w: no job reads topic %q, or a source or view of that name", bounded.ErrInputs, unread[0].Topic)
	}
	return inputs, nil
}

// checkViews refuses what only one job can have.
func (o *runOptions) checkViews(all []bounded.Input, inputs map[*sqljob.File][]bounded.Input, format output.Format) error {
	if o.stage != "" || o.stats != "" || format == output.CSV {
		return cli.Usagef("%s has several jobs, and --stage, --stats and --output csv apply to only one: choose it with --view NAME", o.job)
	}
	for _, in := range all {
		readers := 0
		for _, own := range inputs {
			if slices.Contains(own, in) {
				readers++
			}
		}
		info, err := os.Stat(in.File) // the run reports a file that is missing
		if readers > 1 && (in.File == "-" || (err == nil && info.Mode()&os.ModeNamedPipe != 0)) {
			return cli.Usagef("%d jobs read topic %s, and %s can be read only once: save it in a file, or choose a job with --view NAME", readers, in.Topic, in.File)
		}
	}
	return nil
}

// namedRows puts a member before the others in each line, which is an object with members.
type namedRows struct {
	w      *bufio.Writer // its errors last
	begin  string        // in place of the brace
	inLine bool
}

func (n *namedRows) Write(b []byte) (_ int, err error) {
	for line := range bytes.Lines(b) {
		ends := line[len(line)-1] == '\n'
		if !n.inLine {
			_, _ = n.w.WriteString(n.begin)
			line = line[1:]
		}
		_, err = n.w.Write(line)
		n.inLine = !ends
	}
	return len(b), err
}

// printAsArray prints lines of JSON as one array.
func printAsArray(stdout io.Writer, lines io.Reader) error {
	r, w := bufio.NewReader(lines), bufio.NewWriter(stdout)
	fmt.Fprint(w, "[")
	for between := ""; ; between = ",\n" {
		line, err := r.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			fmt.Fprintln(w, "]")
			return w.Flush()
		} else if err != nil {
			return err
		}
		fmt.Fprintf(w, "%s%s", between, line[:len(line)-1])
	}
}

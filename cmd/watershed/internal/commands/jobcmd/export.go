package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/jobfile"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// exported is a file that `job export` has written.
type exported struct {
	File string `json:"file"`
}

func newJobExport() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export DIRECTORY",
		Short: "Write a deployment's SQL into a directory",
		Long: "Write the sources, views and sinks of a deployment into a new or empty directory, as a project for job apply. That\n" +
			"includes what was created in psql. Applying the directory to the same deployment changes no job; the command checks\n" +
			"that. Jobs without SQL are written to the folder yaml, and must be applied by name.",
		Example: "  watershed job export marketplace --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		dir := args[0]
		if err := checkEmpty(dir); err != nil {
			return err
		}
		export, running, err := exportOf(ctx, c)
		if err != nil {
			return fmt.Errorf("export: %w", err)
		}
		cli.Warn(cmd, dir, export.Warnings)
		written, err := writeFiles(dir, export.Files)
		if err == nil {
			err = output.List(cmd.OutOrStdout(), f, written, []string{"FILE"}, func(x exported) []any { return []any{x.File} })
		}
		if running = lists.Filter(running, func(j *watershedv1.Job) bool { return !slices.Contains(export.NoSQL, j.GetName()) }); err != nil || running == nil {
			return err
		}
		if err := checkExport(ctx, c, dir, running); err != nil {
			return fmt.Errorf("%s is written, but applying it would not give the running jobs: %w", dir, err)
		}
		return nil
	})
}

// checkEmpty fails for a directory with files. A stale one would bring a deleted view back. Hidden ones, such as Git's, are no part of a project.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if e, ok := lists.Find(entries, func(e fs.DirEntry) bool { return e.Name()[0] != '.' }); ok {
		return fmt.Errorf("directory %s is not empty, since it has %s: remove its files, or name another directory", dir, e.Name())
	}
	return nil
}

// exportOf returns a deployment's files, and its jobs and pipes.
func exportOf(ctx context.Context, c *client.Client) (export project.Export, running []*watershedv1.Job, _ error) {
	catalog, err := replays.Catalog(ctx, c, false)
	if err != nil {
		return export, nil, err
	}
	for _, list := range []func(context.Context) ([]*watershedv1.Job, error){c.ListJobs, c.ListPipes} {
		some, err := list(ctx)
		if err != nil {
			return export, nil, err
		}
		running = append(running, some...)
	}
	export = catalog.Export()
	for _, j := range running {
		if slices.Contains(export.NoSQL, j.GetName()) {
			name, noun := path.Join("yaml", j.GetName()+".yaml"), map[bool]string{false: "job", true: "pipe"}[j.GetPipe()]
			export.Files = append(export.Files, project.File{Name: name, Text: j.GetFile()})
			export.Warnings = append(export.Warnings, fmt.Sprintf("%s %s has no SQL, so it is no part of the project: apply %s with `watershed %[1]s apply`", noun, j.GetName(), name))
		}
	}
	if export.Files == nil {
		export.Warnings = append(export.Warnings, "the deployment has no job or source that you may read")
	}
	return export, running, nil
}

func writeFiles(dir string, files []project.File) (written []exported, _ error) {
	for _, f := range files {
		name := filepath.Join(dir, filepath.FromSlash(f.Name))
		if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
			return nil, err
		}
		if err := os.WriteFile(name, f.Text, 0o666); err != nil {
			return nil, err
		}
		written = append(written, exported{name})
	}
	return written, nil
}

// checkExport fails unless a directory translates to the files of some running jobs and pipes.
func checkExport(ctx context.Context, c *client.Client, dir string, running []*watershedv1.Job) error {
	p, err := new(jobfile.Flags).ReadProject("job", dir)
	if err != nil {
		return err
	}
	files, err := replays.WithDeployed(ctx, c, p).Jobs(jobfile.OpenerAt(ctx, replays.Deployment(ctx, c)))
	if err != nil {
		return err
	}
	translations := map[string][]byte{}
	for _, f := range files {
		translations[f.Job] = f.Text
	}
	if differ := lists.Filter(running, func(j *watershedv1.Job) bool { return !sourcemap.Same(translations[j.GetName()], j.GetFile()) }); differ != nil {
		return fmt.Errorf("%s would change; `watershed job apply %s --dry-run` says how", cli.Listed(lists.Map(differ, (*watershedv1.Job).GetName)), cli.ShellWord(dir))
	}
	return nil
}

package dev

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// followEvery is how often a deployment looks for jobs that were applied after its start. It makes their topics at the first look
// that finds no new job, so that a script which creates its own topics right after its last `job apply` comes first.
const followEvery = 2 * time.Second

// laterJobs remembers which running jobs have been given their topics. Each gets them once: a topic that is deleted stays so.
type laterJobs struct {
	sync.Mutex
	made map[[sha256.Size]byte]bool // by generation and file; false after the first look
}

func laterID(j *watershedv1.Job) [sha256.Size]byte {
	return sha256.Sum256(slices.Concat(j.GetGeneration(), j.GetFile()))
}

// followJobs makes the topics of jobs that are applied later, until ctx ends.
func (d *Deployment) followJobs(ctx context.Context) {
	for clock.Sleep(ctx, followEvery) {
		_ = d.makeLaterTopics(ctx, false) // nodes and brokers may be down on purpose; the next look tries again
	}
}

// makeLaterTopics makes the missing topics of the running jobs in every region.
func (d *Deployment) makeLaterTopics(ctx context.Context, atOnce bool) error {
	running, err := d.runningJobs(ctx)
	if err != nil {
		return err
	}
	d.later.Lock()
	defer d.later.Unlock()
	waits := !atOnce && slices.ContainsFunc(running, func(r *watershedv1.Job) bool { _, seen := d.later.made[laterID(r)]; return !seen })
	made := map[[sha256.Size]byte]bool{}
	var due []jobFile
	var ids [][sha256.Size]byte
	for _, r := range running {
		id := laterID(r)
		made[id] = d.later.made[id]
		if made[id] || waits {
			continue
		}
		ids = append(ids, id)
		if j, err := job.LoadEither(r.GetName(), r.GetFile()); err == nil { // else it is another build's file
			due = append(due, jobFile{job: j})
		}
	}
	d.later.made = made
	for i := range d.layout.Regions {
		if r := &d.layout.Regions[i]; len(due) > 0 && !r.Witness {
			err = errors.Join(err, d.makeTopics(ctx, r, due))
		}
	}
	for _, id := range ids {
		made[id] = err == nil
	}
	return err
}

// runningJobs asks the nodes in turn for the files of all jobs and pipes, those of the first region first.
func (d *Deployment) runningJobs(ctx context.Context) (jobs []*watershedv1.Job, err error) {
	for _, r := range d.layout.Regions {
		for _, n := range r.Nodes {
			if jobs, err = d.jobsAt(ctx, local(n.GRPC)); err == nil {
				return jobs, nil
			}
		}
	}
	return nil, err
}

func (d *Deployment) jobsAt(ctx context.Context, address string) ([]*watershedv1.Job, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := d.dial(address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	var jobs []*watershedv1.Job
	for after := ""; ; after = jobs[len(jobs)-1].GetName() {
		page, err := watershedv1.NewJobServiceClient(conn).List(ctx, &watershedv1.ListJobsRequest{WithPipes: true, Generations: true, FilesOnly: true, After: &after})
		jobs = append(jobs, page.GetJobs()...)
		if !page.GetMore() || len(page.GetJobs()) == 0 {
			if err != nil || !d.options.SQL.DDL {
				return jobs, err
			}
			readers, err := readersOfSources(ctx, watershedv1.NewCatalogServiceClient(conn))
			return append(jobs, readers...), err
		}
	}
}

// readersOfSources returns a job for each source that was created alone, so that one can write to its topic before a view reads it.
func readersOfSources(ctx context.Context, catalog watershedv1.CatalogServiceClient) (readers []*watershedv1.Job, _ error) {
	for after := ""; ; {
		page, err := catalog.List(ctx, &watershedv1.ListCatalogRequest{After: after})
		for _, d := range page.GetDefinitions() {
			if after = d.GetKind() + "/" + d.GetName(); d.GetKind() != "declaration" {
				return readers, nil
			}
			if file := readerOf(d.GetSql()); file != nil {
				readers = append(readers, &watershedv1.Job{Name: project.ReaderJob, File: file})
			}
		}
		if !page.GetMore() {
			return readers, err
		}
	}
}

// readerOf returns the file of a job that reads a declaration, or nil unless that is a source which needs no other.
func readerOf(declaration string) []byte {
	statements, err := sql.Parse(declaration)
	if err != nil || len(statements) != 1 {
		return nil
	}
	if _, ok := statements[0].(*sql.CreateSource); !ok {
		return nil
	}
	f, err := sqljob.Open("reader.sql", []byte(declaration+"\n;"+project.ReaderOf(statements[0])), func(string) ([]byte, error) { return nil, fs.ErrNotExist })
	if err != nil {
		return nil
	}
	return f.Text
}

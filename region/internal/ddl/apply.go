package ddl

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// giveUpAfter is how long a replay may make no progress, as in `watershed job apply`.
	giveUpAfter = 10 * time.Minute
	// abandonWithin bounds the deletion of a replay whose statement has ended.
	abandonWithin = 10 * time.Second
)

// apply starts a draft's job, changes it in place, or replaces it. Even a sink may need that, if it changes what the job stores.
func (s Session) apply(ctx context.Context, d draft) error {
	files, err := d.translate(ctx, s.API, replays.Deployment(ctx, s.Client))
	if err != nil {
		return err
	}
	digest := d.catalog.Digest(d.job)
	found, err := s.validate(ctx, files)
	if (found.GetProblems() != nil || found.GetFindings().GetRefusal() != "") && digest != nil && !files[0].Pipe {
		anew, failed := s.Client.ValidateReplay(ctx, files[0].Name, files[0].Text)
		if failed == nil && anew.GetProblems() == nil {
			return s.replace(ctx, d, files)
		}
	}
	if err != nil {
		return err
	}
	return s.enter(ctx, d, files, digest)
}

// enter applies a draft's files if its job still has a digest, and deletes the key jobs that it no longer needs.
func (s Session) enter(ctx context.Context, d draft, files []*sqljob.File, digest []byte) error {
	in := &watershedv1.ApplyJobRequest{
		FileName: files[0].Name, AcceptMissingHistory: s.AcceptsMissingHistory, Expected: []*watershedv1.ExpectedJob{{Name: d.job, Digest: digest}},
	}
	in.File, in.Together = filesOfRequest(files)
	apply := s.Client.ApplyWith
	if files[0].Pipe {
		apply = s.Client.ApplyPipeWith
	}
	out, err := apply(ctx, in)
	if client.Detail(err).GetReason() == "missing history" {
		return &sql.Error{Code: wrongState, What: err.Error(), Expected: "SET accept_missing_history = on, in place of that flag"}
	} else if err != nil {
		return err
	}
	if out.GetCopyOf() != "" {
		s.Notice(fmt.Sprintf("%s starts with a copy of the state of %s", d.job, out.GetCopyOf()))
	}
	warnings := out.GetWarnings()
	for _, f := range files {
		warnings = append(warnings, f.Warnings...)
		if p, err := f.Plan(); err == nil && digest == nil {
			for _, assumed := range p.Assumptions() {
				s.Notice(assumed)
			}
		}
	}
	s.report(warnings, out.GetMissing())
	for _, name := range d.catalog.KeyJobs(d.job) {
		if !files[0].Kept && !slices.ContainsFunc(files, func(f *sqljob.File) bool { return f.Job == name }) {
			if err := s.deleteJob(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// filesOfRequest returns the fields of a request that has one file, or several.
func filesOfRequest(files []*sqljob.File) (only []byte, together []*watershedv1.JobFile) {
	if len(files) == 1 {
		return files[0].Text, nil
	}
	return nil, lists.Map(files, func(f *sqljob.File) *watershedv1.JobFile { return &watershedv1.JobFile{File: f.Text, FileName: f.Name} })
}

// validate fails if files have problems. Those may quote a file, so they must not reach the audit line of a call to apply it.
func (s Session) validate(ctx context.Context, files []*sqljob.File) (out *watershedv1.ValidateJobResponse, err error) {
	in := &watershedv1.ValidateJobRequest{FileName: files[0].Name, AcceptMissingHistory: s.AcceptsMissingHistory}
	in.File, in.Together = filesOfRequest(files)
	if files[0].Pipe {
		out, err = s.Client.ValidatePipe(ctx, in.FileName, in.File)
	} else {
		out, err = s.Client.ValidateWith(ctx, in)
	}
	if err == nil && out.GetProblems() != nil {
		err = &sql.Error{Code: wrongDefinition, What: strings.Join(out.GetProblems(), "\n")}
	}
	return out, err
}

// replace gives a running view another meaning, as `watershed job apply --replace` does.
func (s Session) replace(ctx context.Context, d draft, files []*sqljob.File) error {
	old, _ := lists.Find(d.catalog.Named(d.job), (*project.Object).Runs)
	if keyJobs := d.catalog.KeyJobs(d.job); keyJobs != nil {
		return sql.Errorf(sql.Pos{}, sql.Unsupported, "DROP SINK first, or `watershed job export` and `watershed job apply --replace`",
			"the sinks of %s need the jobs %s, which must be replaced together with it", old.Name, strings.Join(keyJobs, ", "))
	}
	answer, err := s.Client.ReplayJob(ctx, &watershedv1.ReplayRequest{
		FileName: files[0].Name, File: files[0].Text, IfChanged: true, KeepState: s.KeepsState, ThenSwitch: &watershedv1.SwitchRequest{},
	})
	if err != nil {
		return err
	}
	digest := old.Digest
	if replay := replays.Of(answer); replay != nil {
		s.Notice(fmt.Sprintf("%s changes what it stores, so %s is computed beside it", d.job, replay.GetName()))
		s.report(answer.GetWarnings(), nil)
		if err := s.takeOver(ctx, old, replay); err != nil {
			return s.abandon(ctx, answer, err)
		}
		digest = new(sha256.Sum256(files[0].Text))[:]
	}
	if _, err := s.validate(ctx, files); err != nil {
		return err
	}
	return s.enter(ctx, d, files, digest)
}

// takeOver waits for a replay, and switches to it.
func (s Session) takeOver(ctx context.Context, old *project.Object, replay *watershedv1.Generation) error {
	// No statement changes the job while it has a replay. One that came just before has a sink that the replay lacks.
	now, err := replays.Catalog(ctx, s.Client, true)
	if err != nil {
		return err
	}
	if !bytes.Equal(now.Digest(old.Job), old.Digest) {
		return &sql.Error{Code: wrongState, What: "another client has changed job " + old.Job + " meanwhile: try again"}
	}
	follower := replays.Follower{Show: s.Client.ShowJobBriefly, Tell: s.Notice, GiveUpAfter: giveUpAfter}
	if err := follower.Await(ctx, replay); err != nil {
		return &sql.Error{Code: wrongState, What: err.Error(), Cause: err}
	}
	ctx, cancel := context.WithTimeout(ctx, giveUpAfter)
	defer cancel()
	out, err := replays.Switch(ctx, s.Client, &watershedv1.SwitchRequest{Name: old.Job, To: replay.GetName()}, s.Notice)
	s.report(out.GetWarnings(), out.GetMissing())
	return err
}

// abandon deletes the replay of a statement that has failed, so that the view is as before. It returns the statement's error.
func (s Session) abandon(ctx context.Context, begun *watershedv1.ReplayResponse, err error) error {
	if !begun.GetBegun() || errors.Is(err, client.ErrOutcomeUnknown) { // it is another client's, or may serve
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonWithin)
	defer cancel()
	name := begun.GetGeneration()
	shown, failed := s.Client.ShowJobBriefly(ctx, name)
	if failed == nil && bytes.Equal(shown.GetJob().GetGeneration(), replays.Of(begun).GetId()) {
		_, failed = s.Client.DeleteJob(ctx, name)
	}
	if failed != nil {
		s.Warn(fmt.Sprintf("%s may go on (%v): run the statement again to finish it, or end it with `watershed job delete %[1]s`", name, failed))
	} else {
		s.Notice(name + " is deleted, and the view is unchanged")
	}
	return err
}

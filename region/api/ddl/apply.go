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

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// giveUpAfter is how long a replay may make no progress, as in `watershed job apply`.
	giveUpAfter = 10 * time.Minute
	// abandonWithin bounds the deletion of a replay whose statement has ended.
	abandonWithin = 10 * time.Second
)

// change is a draft that is translated and validated.
type change struct {
	draft
	files    []*sqljob.File
	digest   []byte // that its job must have when the files are applied
	replaces bool   // it gives a running view another meaning

	answer *watershedv1.ReplayResponse // once its replay is asked for
	replay *watershedv1.Generation     // nil if it needs none
}

// apply starts a draft's job, changes it in place, or replaces it. Even a sink may need that, if it changes what the job stores.
func (s Session) apply(ctx context.Context, d draft) error { return s.applyWithReaders(ctx, d, nil) }

// prepare finds out how a draft's files can be applied. It changes nothing.
func (s Session) prepare(ctx context.Context, d draft, files []*sqljob.File) (*change, error) {
	x := &change{draft: d, files: files, digest: d.catalog.Digest(d.job)}
	found, err := s.validate(ctx, files)
	if (found.GetProblems() != nil || found.GetFindings().GetRefusal() != "") && x.digest != nil && !files[0].Pipe {
		anew, failed := s.Client.ValidateReplay(ctx, files[0].Name, files[0].Text)
		x.replaces = failed == nil && anew.GetProblems() == nil
	}
	keyJobs := d.catalog.KeyJobs(d.job)
	switch refusal := found.GetFindings().GetRefusal(); {
	case x.replaces && keyJobs != nil:
		return nil, sql.Errorf(sql.Pos{}, sql.Unsupported, "DROP SINK first, or `watershed job export` and `watershed job apply --replace`",
			"the sinks of %s need the jobs %s, which must be replaced together with it", d.job, strings.Join(keyJobs, ", "))
	case x.replaces:
		return x, nil
	case err == nil && refusal != "" && d.pending: // a reader's refusal must come before anything changes
		return nil, errors.New(refusal)
	}
	return x, err
}

// applyAll makes some changes in order, as `watershed job apply --replace` does. It switches no job before all replays have caught up.
func (s Session) applyAll(ctx context.Context, all []*change) error {
	then := &watershedv1.SwitchRequest{Force: s.ForcesSwitch, Together: lists.Map(all, func(x *change) string { return x.job })}
	if err := s.replaceAll(ctx, lists.Filter(all, func(x *change) bool { return x.replaces }), then); err != nil {
		return err
	}
	for _, x := range all {
		if x.replaces {
			if _, err := s.validate(ctx, x.files); err != nil {
				return err
			}
		}
		if err := s.enter(ctx, x.draft, x.files, x.digest); err != nil {
			return err
		}
	}
	return nil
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
	for _, one := range append([]*watershedv1.ApplyJobResponse{out}, out.GetResults()...) {
		s.reportSinks(one.GetJob().GetName(), one.GetSinks())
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

// reportSinks tells the client of each sink that a job has gained or lost.
func (s Session) reportSinks(job string, changes *watershedv1.SinkChanges) {
	for _, line := range replays.SinkChangesOf(changes).Lines() {
		s.Notice(job + ": " + line)
	}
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

// replaceAll replays some views, and switches them. If it fails before the first switch, all are as before.
func (s Session) replaceAll(ctx context.Context, all []*change, then *watershedv1.SwitchRequest) error {
	abandon := func(err error) error {
		for _, x := range all {
			s.abandon(ctx, x.answer, err)
		}
		return err
	}
	for _, x := range all {
		if err := s.beginReplay(ctx, x, then); err != nil {
			return abandon(err)
		}
	}
	replayed := lists.Filter(all, func(x *change) bool { return x.replay != nil })
	for _, x := range replayed {
		if err := s.awaitReplay(ctx, x); err != nil {
			return abandon(err)
		}
	}
	for i, x := range replayed {
		if err := s.switchOver(ctx, x, then); err != nil && i == 0 {
			return abandon(err)
		} else if err != nil {
			s.Warn(fmt.Sprintf("%s is replaced, and %s is not yet: run the statement again", replayed[0].job, x.job))
			return err
		}
		s.reportSinks(x.job, x.answer.GetSinks())
	}
	return nil
}

func (s Session) beginReplay(ctx context.Context, x *change, then *watershedv1.SwitchRequest) (err error) {
	x.answer, err = s.Client.ReplayJob(ctx, &watershedv1.ReplayRequest{
		FileName: x.files[0].Name, File: x.files[0].Text, IfChanged: true, KeepState: s.KeepsState, ThenSwitch: then,
		AcceptMissingHistory: s.AcceptsMissingHistory,
	})
	x.replay = replays.Of(x.answer)
	if err == nil && x.replay != nil {
		s.Notice(fmt.Sprintf("%s changes what it stores, so %s is computed beside it", x.job, x.replay.GetName()))
		s.report(x.answer.GetWarnings(), nil)
	}
	return inSettings(err)
}

// awaitReplay waits until a replay has caught up.
func (s Session) awaitReplay(ctx context.Context, x *change) error {
	// No statement changes the job while it has a replay. One that came just before has a sink that the replay lacks.
	now, err := replays.Catalog(ctx, s.Client, true)
	if err != nil {
		return err
	}
	if !bytes.Equal(now.Digest(x.job), x.digest) {
		return &sql.Error{Code: wrongState, What: "another client has changed job " + x.job + " meanwhile: try again"}
	}
	follower := replays.Follower{Show: s.Client.ShowJobBriefly, Tell: s.Notice, GiveUpAfter: giveUpAfter}
	if err := follower.Await(ctx, x.replay); err != nil {
		return &sql.Error{Code: wrongState, What: err.Error(), Cause: err}
	}
	return nil
}

func (s Session) switchOver(ctx context.Context, x *change, then *watershedv1.SwitchRequest) error {
	ctx, cancel := context.WithTimeout(ctx, giveUpAfter)
	defer cancel()
	stored, err := s.Client.ShowJobBriefly(ctx, x.replay.GetName()) // the node may have written options into its file
	if err != nil {
		return err
	}
	in := proto.CloneOf(then)
	in.Name, in.To = x.job, x.replay.GetName()
	out, err := replays.Switch(ctx, s.Client, in, s.Notice)
	s.report(out.GetWarnings(), out.GetMissing())
	x.digest = new(sha256.Sum256(slices.Concat(stored.GetJob().GetFile(), stored.GetJob().GetSourceMap())))[:]
	return inSettings(err)
}

// inSettings adds the setting that stands for --force to a refusal which that flag overrides.
func inSettings(err error) error {
	if client.Detail(err).GetReason() != "needs force" {
		return err
	}
	return &sql.Error{Code: wrongState, What: err.Error(), Expected: "SET force_switch = on, in place of --force", Cause: err}
}

// abandon deletes the replay of a statement that has failed, so that the view is as before. begun may be nil.
func (s Session) abandon(ctx context.Context, begun *watershedv1.ReplayResponse, err error) {
	if !begun.GetBegun() || errors.Is(err, client.ErrOutcomeUnknown) { // it is another client's, or may serve
		return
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
}

package files

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

// Try implements emit.Trier.
func (o *Opener) Try(ctx context.Context, spec emit.Spec) error {
	sink := spec.Sinks[0].(sinks.FilesSink)
	s, err := o.store(ctx, sink)
	if err != nil {
		return err
	}
	if err := (&outlet{store: s, spec: spec, sink: sink}).tryAlone(ctx); errors.Is(err, emit.ErrTaken) { // the trial below finds the other faults
		return err
	}
	if f, ok := s.(folder); ok {
		return f.try(sink.Path + "/_watershed/staged")
	}
	// A bucket checks the rights before the condition, which can't hold.
	_, err = s.Replace(ctx, sink.Path+"/_watershed/trial", nil, `"00000000000000000000000000000000"`, alwaysReady)
	if err == nil || errors.Is(err, objects.ErrExists) || errors.Is(err, objects.ErrNotFound) {
		err = s.List(ctx, sink.Path+"/_watershed/trial/", func(objects.Info) bool { return false })
	}
	if errors.Is(err, objects.ErrCredentials) {
		o.forget(sink)
	}
	return err
}

// tryAlone is checkAlone for rows that are exclusive. Unlike load, it moves no file.
func (o *outlet) tryAlone(ctx context.Context) error {
	if !o.spec.Exclusive() {
		return nil
	}
	body, _, err := o.store.Get(ctx, o.headKey(), maxHead)
	if err != nil {
		return err
	}
	h, err := parseHead(body)
	if err != nil {
		return err
	}
	return o.checkAlone(&h)
}

// try creates and removes a hidden file in a folder below this one, or in the nearest above it that exists.
func (f folder) try(key string) error {
	for dir := f.path(key); ; dir = filepath.Dir(dir) {
		file, err := os.CreateTemp(dir, ".trial")
		if err == nil {
			return errors.Join(file.Close(), os.Remove(file.Name()))
		}
		if !errors.Is(err, fs.ErrNotExist) || dir == f.path("") {
			return err
		}
	}
}

// Ping implements emit.Pinger. A bucket that denies access passes: the rights may be for the jobs' paths alone.
func (o *Opener) Ping(ctx context.Context, target string) error {
	s, err := o.store(ctx, sinks.FilesSink{Store: target})
	if err != nil {
		return err
	}
	if f, ok := s.(folder); ok {
		return f.try("")
	}
	err = s.List(ctx, "_watershed/trial/", func(objects.Info) bool { return false })
	if errors.Is(err, objects.ErrDenied) {
		return nil
	}
	return err
}

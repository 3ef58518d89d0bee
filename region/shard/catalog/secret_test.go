package catalog

import (
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
)

func TestAJobKeepsTheFirstSecretThatWasDrawnForItsName(t *testing.T) {
	apply := func(name string, drawn byte) *JobApply {
		return &JobApply{Epoch: 1, Name: name, File: []byte{drawn}, Pinned: []job.Pinned{{Name: plan.FilePin, Version: 1}}, Secret: rowid.Secret{drawn}}
	}
	r := New()
	for i, c := range []struct {
		commands []Command
		name     string
		want     byte
	}{
		{[]Command{apply("j", 1)}, "j", 1},
		{[]Command{apply("j", 2)}, "j", 1},
		{[]Command{apply("other", 3)}, "other", 3},
		{[]Command{&JobDelete{Epoch: 1, Name: "j"}, apply("j", 4)}, "j", 1},
	} {
		r = enterAll(t, r, c.commands...)
		e, _ := r.Job(c.name)
		if stored, err := DecodeEntry(e.AppendTo(nil)); err != nil || stored.Secret != (rowid.Secret{c.want}) {
			t.Errorf("after step %d the secret begins with %d, %v", i, stored.Secret[0], err)
		}
	}
}

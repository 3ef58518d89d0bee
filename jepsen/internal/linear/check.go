package linear

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/watershed-db/watershed/jepsen/internal/history"
)

// ErrTooLong says that a key's history could not be decided in time: record fewer operations per key.
var ErrTooLong = errors.New("not decided in time")

// Violation is a key whose history no single copy could have produced.
type Violation struct {
	Key  string
	What string
	Ops  []history.Operation // of the key

	draw func(io.Writer) error
}

// Check checks the history of each key, and takes no longer than within for one. It fails with ErrTooLong.
func Check(ops []history.Operation, within time.Duration) (found []Violation, err error) {
	keys := map[string][]history.Operation{}
	for _, o := range ops {
		keys[o.Key] = append(keys[o.Key], o)
	}
	for key, list := range keys {
		v, e := checkKey(key, list, within)
		if found = append(found, v...); e != nil {
			err = errors.Join(err, fmt.Errorf("key %s, %d operations: %w", key, len(list), e))
		}
	}
	slices.SortFunc(found, func(a, b Violation) int { return len(a.Ops) - len(b.Ops) })
	return found, err
}

func checkKey(key string, ops []history.Operation, within time.Duration) (found []Violation, err error) {
	versions, wrong := nameVersions(ops)
	for _, what := range wrong {
		found = append(found, Violation{Key: key, What: what, Ops: ops})
	}
	m := model(versions)
	result, info := porcupine.CheckOperationsVerbose(m, operations(ops, versions), within)
	switch result {
	case porcupine.Unknown:
		return found, ErrTooLong
	case porcupine.Illegal:
		found = append(found, Violation{key, "no order of the operations explains what clients were told", ops,
			func(w io.Writer) error { return porcupine.Visualize(m, info, w) }})
	}
	return found, nil
}

// operations leaves out what changes nothing: reads without an answer, what was refused, and writes of unknown outcome
// whose value nobody saw, since one that is overwritten at once can't be told from one that never was. Each of those would
// double the orders to try.
func operations(ops []history.Operation, versions names) (list []porcupine.Operation) {
	clients, read, unnamed := 0, map[string]bool{}, false
	for _, o := range ops {
		clients = max(clients, o.Client+1)
		read[o.Value] = read[o.Value] || o.Kind == history.Get
		unnamed = unnamed || o.Ack == history.Differs && o.Version != "" && versions[o.Version] == "" // it may be any of them
	}
	for _, o := range ops {
		x := porcupine.Operation{ClientId: o.Client, Input: o, Call: o.Call, Return: o.Return}
		switch {
		case o.Ack == history.Refused, o.Kind == history.Get && o.Ack != history.Done:
			continue
		case o.Ack == history.Unknown: // it may happen at any time after
			if o.Kind != history.Delete && !read[o.Value] && !unnamed {
				continue
			}
			x.ClientId, x.Return = clients, math.MaxInt64
			clients++
		}
		list = append(list, x)
	}
	return list
}

// nameVersions matches values to versions, and finds what is impossible: a value with two versions was written twice, and a
// value that was refused or never written must not be read.
func nameVersions(ops []history.Operation) (versions names, wrong []string) {
	versions = names{}
	writes, of := map[string]history.Ack{}, map[string]string{}
	for _, o := range ops {
		if o.Kind == history.Put || o.Kind == history.Swap {
			writes[o.Value] = o.Ack
		}
	}
	for _, o := range ops {
		if o.Ack != history.Done || o.Version == "" {
			continue
		}
		if outcome, ok := writes[o.Value]; !ok || outcome == history.Refused || outcome == history.Differs {
			wrong = append(wrong, fmt.Sprintf("%q is read, and its write was %q", o.Value, outcome))
		}
		if was, ok := versions[o.Version]; ok && was != o.Value {
			wrong = append(wrong, fmt.Sprintf("version %s is that of %q and of %q", o.Version, was, o.Value))
		}
		if was, ok := of[o.Value]; ok && was != o.Version {
			wrong = append(wrong, fmt.Sprintf("%q was written twice, as versions %s and %s", o.Value, was, o.Version))
		}
		versions[o.Version], of[o.Value] = o.Value, o.Version
	}
	slices.Sort(wrong)
	return versions, slices.Compact(wrong)
}

// Picture returns porcupine's page that shows the violation, or nil if what is wrong needs none.
func (v Violation) Picture() ([]byte, error) {
	if v.draw == nil {
		return nil, nil
	}
	var page bytes.Buffer
	err := v.draw(&page)
	return page.Bytes(), err
}

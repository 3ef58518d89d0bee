package remote

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// ErrFunction matches the errors which say that the function of a job is missing, or is not the one that the job describes.
var ErrFunction = errors.New("the job's UDF is missing, or does not match the job's declaration of it")

// mismatchError says why a processor does not serve a job.
type mismatchError struct {
	why      string
	near     matchLevel
	starting bool
}

// matchLevel says how close a processor comes to what a job calls. The closest one is what the user has meant.
type matchLevel int

const (
	otherName matchLevel = iota
	notRunning
	lacksIt
	otherVersion
	otherFields
)

func (u *mismatchError) Error() string { return u.why }

func (u *mismatchError) Is(target error) bool { return target == ErrFunction }

// Starting reports whether a processor that may have the function has yet to say so.
func (u *mismatchError) Starting() bool { return u.starting }

func mismatchf(near matchLevel, format string, args ...any) *mismatchError {
	return &mismatchError{why: fmt.Sprintf(format, args...), near: near}
}

// wanted is a function or a fold, as a job describes it.
type wanted struct {
	plan.Process
	fold         bool
	takes, gives []sheet.Field
}

func wantedFunction(p *plan.Process) *wanted {
	w := &wanted{Process: *p}
	w.takes, w.gives = processor.SheetFields(p)
	return w
}

func wantedFold(f *plan.Fold) *wanted {
	w := &wanted{Process: plan.Process{Processor: f.Processor, Function: f.Function, Version: f.Version}, fold: true}
	_, w.takes = processor.SheetFields(&plan.Process{Gives: f.Takes})
	_, w.gives = processor.SheetFields(&plan.Process{Gives: f.Gives})
	return w
}

// in returns the function from a processor's description. The job and the processor must describe it identically, except that
// the processor decides the order of a fold's input fields.
func (w *wanted) in(d *processorv1.DescribeResponse) (*processorv1.Function, error) {
	if d.Name != w.Processor {
		return nil, noneNamed(w, d.Name)
	}
	among, others, otherKind := d.Functions, d.Folds, "a fold: name it under fold, not under process"
	if w.fold {
		among, others, otherKind = d.Folds, d.Functions, "no fold: name it under process, not under fold"
	}
	named := func(f *processorv1.Function) bool { return f.Name == w.Function }
	i := slices.IndexFunc(among, named)
	switch {
	case i < 0 && slices.ContainsFunc(others, named):
		return nil, mismatchf(lacksIt, "%s is %s", w.Call(), otherKind)
	case i < 0:
		var names []string
		for _, f := range slices.Concat(among, others) {
			names = append(names, f.Name)
		}
		return nil, mismatchf(lacksIt, "the processor %s has no %s, only %s", d.Name, w.Function, strings.Join(names, ", "))
	}
	f := among[i]
	takes := Fields(f.Takes)
	if w.fold {
		slices.SortStableFunc(takes, func(a, b sheet.Field) int { return slices.Index(w.takes, a) - slices.Index(w.takes, b) })
	}
	gives := Fields(f.Gives)
	switch {
	case f.Version != uint32(w.Version):
		return nil, mismatchf(otherVersion, "%s has version %d here, and the job asks for %d", w.Call(), f.Version, w.Version)
	case !slices.Equal(takes, w.takes):
		return nil, mismatchf(otherFields, "%s takes %s here, and the job says %s", w.Call(), sheet.Show(takes), sheet.Show(w.takes))
	case !slices.Equal(gives, w.gives):
		return nil, mismatchf(otherFields, "%s gives %s here, and the job says %s", w.Call(), sheet.Show(gives), sheet.Show(w.gives))
	}
	return f, nil
}

// find returns the first processor that has a function, and prefers one that is not down. Its error speaks of the processors that
// come closest, and of those that don't run, since their names are unknown.
func (s Set) find(w *wanted) (*Processor, error) {
	if len(s) == 0 {
		return nil, mismatchf(otherName, "this node has no processors, and the job calls %s", w.Call())
	}
	var all []*mismatchError
	var names []string
	var failing *Processor
	for _, p := range s {
		p.mu.Lock()
		d, down, serving := p.mu.described, p.mu.down, p.mu.serving
		p.mu.Unlock()
		switch {
		case d != nil:
			_, err := w.in(d)
			switch u, ok := errors.AsType[*mismatchError](err); {
			case ok:
				all, names = append(all, u), append(names, d.Name)
			case serving > 0 || down == nil:
				return p, nil
			default:
				failing = cmp.Or(failing, p)
			}
		case down != nil:
			all = append(all, mismatchf(notRunning, "%v", p.isDown(down)))
		default:
			all = append(all, &mismatchError{why: p.Name() + " does not run: it is still starting", near: notRunning, starting: true})
		}
	}
	if failing != nil {
		return failing, nil
	}
	slices.SortStableFunc(all, func(a, b *mismatchError) int { return cmp.Compare(b.near, a.near) })
	if all[0].near == otherName {
		return nil, noneNamed(w, slices.Compact(names)...)
	}
	var reasons []string
	for _, u := range all {
		if (u.near == all[0].near || u.near == notRunning) && !slices.Contains(reasons, u.why) {
			reasons = append(reasons, u.why)
		}
	}
	return nil, &mismatchError{why: strings.Join(reasons, "; "), near: all[0].near, starting: slices.ContainsFunc(all, (*mismatchError).Starting)}
}

func noneNamed(w *wanted, names ...string) error {
	return mismatchf(otherName, "no processor is named %s, only %s", w.Processor, strings.Join(names, ", "))
}

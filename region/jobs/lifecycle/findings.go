package lifecycle

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/region/raft/router"
)

// Reasons attached to the refusal of a file.
const (
	reasonOtherMeaning = "another meaning" // a replay would take it
	reasonStarting     = "starting"        // a processor that it needs may be ready soon
)

// findings is what the check of a file has found.
type findings struct {
	problems, warnings []string
	uncallable         []string  // which functions a node can't call; check adds them to either
	crossing           []string  // what other regions get of a valid file's records
	reason             string    // of the refusal, if there are problems; "" if no program can act on them
	tooNew             bool      // as in watershedv1.Findings
	denied             error     // the status for a caller who lacks a grant
	beforeRaise        bool      // the newest format is not in force in every region
	beginning          beginning // of a new job
}

// needsReplay is the error of a file that is wrong only with the pins of its running job.
type needsReplay struct{ error }

// tooNew is the error of a file that this build can't read.
type tooNew struct{ error }

func (e tooNew) Unwrap() error { return e.error }

// findingsOf returns an error that has a line for each problem.
func findingsOf(err error) findings {
	f := findings{problems: strings.Split(err.Error(), "\n")}
	_, f.tooNew = errors.AsType[tooNew](err)
	if _, ok := errors.AsType[needsReplay](err); ok {
		f.reason = reasonOtherMeaning
		f.tooNew = true
	}
	if status.Code(err) == codes.PermissionDenied {
		f.denied = err
	}
	return f
}

// refusal returns the problems as a status, or nil if there are none.
func (f findings) refusal(code codes.Code) error {
	text := strings.Join(f.problems, "\n")
	switch {
	case f.denied != nil:
		return f.denied
	case len(f.problems) == 0:
		return nil
	case f.reason == "":
		return status.Error(code, text)
	}
	return router.WithReason(code, f.reason, "%s", text)
}

// addUncallable notes why this node can't call a function.
func (m *Manager) addUncallable(f *findings, call string, why error) {
	f.uncallable = append(f.uncallable, fmt.Sprintf("node %s of region %s can't call %s: %v", m.o.Node, m.o.Region, call, why))
	var processor interface{ Starting() bool }
	if errors.As(why, &processor) && processor.Starting() {
		f.reason = reasonStarting
	}
}

// Problems returns the lines of an error in a file.
func Problems(err error) []string { return findingsOf(err).problems }

// Invalid returns an error in a file as the status that refuses the file.
func Invalid(err error) error { return findingsOf(err).refusal(codes.InvalidArgument) }

package console

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// jobName returns a parameter that names a job, a pipe or a generation.
func (v *visit) jobName(parameter string) (string, error) {
	name := v.Form.Get(parameter)
	if name == "" || strings.HasPrefix(name, "-") { // a command would take it for a flag
		return "", status.Errorf(codes.InvalidArgument, "The parameter %s is %q, which is not a valid name.", parameter, name)
	}
	return name, nil
}

// jobKind returns the command's word for what an action is about.
func (v *visit) jobKind() string {
	if v.Form.Get("kind") == "pipe" {
		return "pipe"
	}
	return "job"
}

// changeAnswer is the answer of a call that changes a job in every region.
type changeAnswer interface {
	GetMissing() []string
	GetWarnings() []string
}

// withRemarks adds the regions that have not heard of a change to its outcome, and the warnings.
func withRemarks(outcome string, answer changeAnswer) string {
	if missing := answer.GetMissing(); len(missing) > 0 {
		outcome += " Not yet in " + strings.Join(missing, ", ") + ", which can't be reached and will follow. Until then, a takeover of the catalog may undo the change."
	}
	for _, w := range answer.GetWarnings() {
		outcome += " " + sentence(strings.TrimSuffix(w, ".")) + "."
	}
	return outcome
}

func (v *visit) setRate(name string, rate *int64, outcome string) (string, error) {
	answer, err := watershedv1.NewLifecycleServiceClient(v.api).SetRate(v.ctx, &watershedv1.SetRateRequest{Name: name, Rate: rate})
	return withRemarks(outcome, answer), err
}

var pauseJob = action{watershedv1.LifecycleService_SetRate_FullMethodName, func(v *visit) (proposal, error) {
	name, err := v.jobName("name")
	meanwhile := "Queries still answer, and closed windows are still sent."
	if v.jobKind() == "pipe" {
		meanwhile = "The windows of jobs that read what it writes stay open."
	}
	return proposal{
		Title:   "Pause " + name,
		Effect:  []string{"Stops reading its topics in every region, until it is resumed. " + meanwhile, "Resume it before Kafka deletes unread records."},
		Command: []string{v.jobKind(), "pause", name},
		Button:  "Pause",
		run:     func() (string, error) { return v.setRate(name, new(int64), name+" is paused.") },
	}, err
}}

var resumeJob = action{watershedv1.LifecycleService_SetRate_FullMethodName, func(v *visit) (proposal, error) {
	name, err := v.jobName("name")
	limit := strings.TrimSpace(v.Form.Get("rate"))
	p := proposal{
		Title:   "Resume " + name,
		Effect:  []string{"Resumes reading at its current offsets, in every region. Without a rate it reads as fast as it can."},
		Fields:  []field{{Name: "rate", Label: "Records a second in each region, at most", Value: limit}},
		Command: []string{v.jobKind(), "resume", name},
		Button:  "Resume",
		run:     func() (string, error) { return v.setRate(name, nil, name+" runs.") },
	}
	if limit != "" {
		p.Command = append(p.Command, "--rate", limit)
		p.run = func() (string, error) {
			n, err := strconv.ParseInt(limit, 10, 64)
			if err != nil || n < 1 {
				return "", status.Errorf(codes.InvalidArgument, "The rate is %q. Give a whole number of 1 or more, or leave it empty.", limit)
			}
			return v.setRate(name, &n, fmt.Sprintf("%s reads at most %s a second.", name, plural(n, "record")))
		}
	}
	return p, err
}}

var switchJob = action{watershedv1.LifecycleService_Switch_FullMethodName, func(v *visit) (proposal, error) {
	name, noName := v.jobName("name")
	to, noGeneration := v.jobName("to")
	in, at := &watershedv1.SwitchRequest{Name: name, To: to}, cmp.Or(v.Form.Get("at"), "next")
	p := proposal{
		Title: "Switch " + name + " to " + to,
		Effect: []string{"Gives " + to + " the windows after the last one that any region has closed. No row is lost or repeated.",
			"The generation that serves now runs on for an hour, so that you can switch back."},
		Fields:  []field{{Name: "at", Label: "From which window", Value: at, Options: []string{"next", "earliest"}}},
		Command: []string{"job", "switch", name, "--to", to},
		Button:  "Switch",
		run: func() (string, error) {
			answer, err := watershedv1.NewLifecycleServiceClient(v.api).Switch(v.ctx, in)
			windows := "all windows"
			if after := output.Time(answer.GetAfterMs()); after != "" {
				windows = "the windows that end after " + after
			}
			return withRemarks(to+" serves "+windows+".", answer), err
		},
	}
	switch at {
	case "next":
	case "earliest":
		in.AfterMs, p.Command = new(int64(math.MinInt64)), append(p.Command, "--at", at)
		p.Effect[0] = "Gives " + to + " all windows for which it has every record. Sinks get its rows for closed windows too, and retractions of those that it lacks."
	default:
		return p, status.Errorf(codes.InvalidArgument, "The parameter `at` has the invalid value %q. Use `next` or `earliest`.", at)
	}
	return p, cmp.Or(noName, noGeneration)
}}

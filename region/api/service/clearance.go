package service

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/secure"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/read"
	"github.com/watershed-db/watershed/region/api/redact"
	"github.com/watershed-db/watershed/region/raft/router"
)

// everything is the clearance of a caller from whom nothing is withheld.
var everything = redact.Clearance{Level: redact.Records}

// clearance returns what the caller may see of the job that a name means. Its records need grants on the topics of all its generations,
// so they stay hidden while this node does not know one.
func (g *grants) clearance(name string) (c redact.Clearance) {
	if g == nil || g.ReadsAll() {
		return everything
	}
	l, _, known := g.catalog.Resolve(name)
	readsTopics, onlyLogs := known, known
	for _, of := range l.Generations {
		generation := g.generation(of.ID)
		if generation == nil {
			readsTopics, onlyLogs = false, false
			break
		}
		onlyLogs = onlyLogs && generation.Plan.Forwards() == ""
		for _, in := range generation.Plan.UserSources() {
			readsTopics = readsTopics && mayRead(g.Rights, in)
			onlyLogs = onlyLogs && in.Process == nil
		}
	}
	c.OnlyLogs = onlyLogs
	switch {
	case !g.hasJob(secure.Reader, name):
		c.Level = redact.Status
	case !readsTopics:
		c.Level = redact.Results
	default:
		c.Level = redact.Records
	}
	return c
}

// clearanceOfJob is clearance for a job that another node may have described, whose catalog is ahead of this one's.
func (g *grants) clearanceOfJob(j *watershedv1.Job) redact.Clearance {
	c := g.clearance(j.GetName())
	if id := j.GetGeneration(); !g.ReadsAll() && len(id) == len(crdt.GenerationID{}) && g.generation(crdt.GenerationID(id)) == nil {
		return redact.Clearance{Level: min(c.Level, redact.Results)}
	}
	return c
}

// clearanceFor returns what the caller may see in the response to a request.
func (g *grants) clearanceFor(method string, in any) redact.Clearance {
	if g == nil || access.Methods[method].On != access.Jobs {
		return everything
	}
	switch in := in.(type) {
	case *watershedv1.ValidateJobRequest, *watershedv1.ApplyJobRequest, *watershedv1.DeclareRequest:
		return everything // checkFile has seen the grants on the topics
	case *watershedv1.DescribeTableRequest:
		return everything // its method sees the grant on the target
	case *watershedv1.ReplayRequest:
		if len(in.GetFile()) > 0 {
			return everything // the same
		}
	}
	name, _ := jobNamedBy(in)
	return g.clearance(name)
}

// redactResponse returns a response about a job as a caller may see it.
func redactResponse(c redact.Clearance, out any) (any, error) {
	if c.Level == redact.Records {
		return out, nil
	}
	if rows, isRead, err := read.RedactStates(c, out); isRead { // its rows were checked before they were read
		return rows, err
	}
	m, ok := out.(proto.Message)
	if !ok {
		return nil, errNoRule
	}
	return redact.Message(c, m), nil
}

// redactError returns the status of a call about a job as a caller may see it. A refusal of the request quotes no data, except in a
// target's error. A store that fails may name the key of any stage.
func redactError(c redact.Clearance, err error) error {
	if err == nil || c.Level == redact.Records {
		return err
	}
	redacted := status.Convert(err).Proto()
	if code := status.Code(err); code != codes.Internal && code != codes.Unknown && router.Detail(err).GetReason() != router.ReasonDamaged {
		redacted.Message = redact.Quoted(redacted.GetMessage())
	} else {
		redacted.Message = "the node has failed: " + redact.Text(redacted.GetMessage(), redact.Records)
	}
	return status.ErrorProto(redacted)
}

package service

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/written"
	"github.com/watershed-db/watershed/processor/capture"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// grants applies a call's rights to the catalog's names. Every port reaches the services through gRPC, so this is the only check.
type grants struct {
	*access.Rights
	catalog    *catalog.Catalog
	generation func(crdt.GenerationID) *shard.Generation // nil for one that this node does not know
}

// grantsOf returns nil for a call that needs no grant.
func (s *Server) grantsOf(ctx context.Context) *grants {
	rights := access.RightsOf(ctx)
	if rights == nil {
		return nil
	}
	first := s.o.Router.State(0)
	return &grants{rights, first.Catalog(), first.Generation}
}

// errNoRule keeps teams from a method that check or narrow has not been taught.
var errNoRule = status.Error(codes.PermissionDenied, "this API method requires a deployment-wide role: grants on individual resources are not enough")

// check refuses a request about a job or table on which the caller lacks the method's role.
func (g *grants) check(method string, in any) error {
	if g == nil {
		return nil
	}
	switch access.Methods[method].On {
	case access.Jobs:
		return g.checkJob(in)
	case access.Tables:
		return g.checkTable(in)
	}
	if in, ok := in.(*watershedv1.ReplayConflictRequest); ok && len(in.GetPayload()) > 0 {
		return errNoRule // it could be any write to any table
	}
	return nil // the guard has seen the grant on the deployment, or narrow sees the answer
}

func (g *grants) checkJob(in any) error {
	switch in := in.(type) {
	case *watershedv1.ValidateJobRequest, *watershedv1.ApplyJobRequest:
		return nil // checkFile sees each job that the file gives
	case *watershedv1.DeclareRequest:
		return g.Need(g.Least, access.Jobs, strict.JobName(in.GetName())) // Declare checks the topic
	case *watershedv1.DescribeTableRequest:
		return g.Need(g.Least, access.Jobs, strict.JobName(in.GetName())) // DescribeTable checks the target
	case *watershedv1.ReplayRequest:
		if in.GetAs() != "" {
			return g.Need(g.Least, access.Jobs, in.GetAs())
		}
		return nil // the job's name may be in the file, so lifecycle.Manager.Replay asks jobGuard about it
	}
	switch name, named := jobNamedBy(in); {
	case !named:
		return errNoRule
	case g.ByDeployment():
		return nil
	default:
		return g.needJob(name)
	}
}

// jobNamedBy returns the job, pipe or generation that a request names outside of a file.
func jobNamedBy(in any) (name string, ok bool) {
	switch in := in.(type) {
	case interface{ GetSelection() *watershedv1.Selection }:
		return in.GetSelection().GetJob(), true
	case interface{ GetName() string }:
		return in.GetName(), true
	}
	return "", false
}

func (g *grants) checkTable(in any) error {
	switch in := in.(type) {
	case *watershedv1.ValidateTableRequest:
		return nil // it looks at nothing but the file
	case *watershedv1.ApplyTableRequest:
		return nil // Apply checks the name in the file
	case *watershedv1.WriteRowsRequest:
		return g.Need(g.Least, access.Tables, written.InGrants(in.GetName())) // WriteRows checks that the file is of that table
	case interface{ GetTable() string }:
		return g.Need(g.Least, access.Tables, in.GetTable())
	case interface{ GetName() string }:
		return g.Need(g.Least, access.Tables, in.GetName())
	}
	return errNoRule
}

var generationSuffix = regexp.MustCompile(`-v[0-9]+$`)

// hasJob reports whether the caller has a role on the job that a name means. A generation belongs to its job, whatever it is called. An
// unknown NAME-v2 may become a job or a generation during the call, so it needs the grants for both.
func (g *grants) hasJob(role secure.Role, name string) bool {
	if l, _, known := g.catalog.Resolve(name); known {
		return g.Has(role, access.Jobs, l.Job)
	}
	return g.Has(role, access.Jobs, name) && g.Has(role, access.Jobs, generationSuffix.ReplaceAllString(name, ""))
}

// needJob refuses a caller without the method's role on a job. A grant on the deployment does not count.
func (g *grants) needJob(name string) error {
	if g == nil || g.hasJob(g.Least, name) {
		return nil
	}
	return g.Refuse(g.Least, access.Jobs, name)
}

// grantedTopic returns the topic on which a source needs a grant. For the copy of a compacted topic that is the original.
func grantedTopic(in plan.Input) string { return cmp.Or(in.CopyOf, in.Topic) }

// sourceGrant returns on what the reader of a source needs a grant. The tally of captured tables needs no further one.
// A capture's topic that is read by its name may be of any table, and so may a mirror's copy of it.
func sourceGrant(in plan.Input) (on access.Scope, name string, needed bool) {
	topic := grantedTopic(in)
	switch {
	case in.Capture != nil && in.Capture.Target == captured.Beside: // the job has its text
		return on, "", false
	case in.Capture != nil:
		return access.Captures, captureGrant(*in.Capture), true
	case in.TalliesCapture:
		return on, "", false
	case strings.Contains("."+topic, "."+captured.TopicPrefix):
		return access.Captures, "*", true
	}
	on, name = topicGrant(topic)
	return on, name, true
}

// captureGrant returns the name on which the reader of a captured table needs a grant. That of a directory stands for all below it.
func captureGrant(t captured.Table) string {
	switch {
	case t.Target.Kind != captured.Files:
	case capture.MayBeDirectory(t.Name):
		t.Name = path.Join(t.Name, "**")
	default:
		t.Name = capture.Outline(strings.TrimSuffix(t.Name, "/")) // as it is read
	}
	return t.Grant()
}

// topicGrant returns on what the reader of a topic needs a grant. That of a table which SQL writes stands for the table, and so does a
// mirror's copy of it.
func topicGrant(topic string) (on access.Scope, name string) {
	if at := strings.Index("."+topic, "."+written.TopicPrefix); at >= 0 {
		name, _ = written.TableOf(topic[at:])
		return access.Tables, name
	}
	return access.Topics, topic
}

// mayRead reports whether a caller may read a source. Unlike needSource, it neither counts nor logs a refusal.
func mayRead(rights *access.Rights, in plan.Input) bool {
	on, name, needed := sourceGrant(in)
	return !needed || rights.Has(secure.Reader, on, name)
}

// needSource refuses a caller who may not read a source.
func needSource(rights *access.Rights, in plan.Input) error {
	if on, name, needed := sourceGrant(in); needed {
		return rights.Need(secure.Reader, on, name)
	}
	return nil
}

// checkStage refuses a read of an intermediate stage unless the caller may read all topics of its job. Such rows may be whole records.
func checkStage(ctx context.Context, stage *plan.Stage) error {
	rights := access.RightsOf(ctx)
	for _, in := range stage.Plan.UserSources() {
		if err := needSource(rights, in); err != nil {
			return status.Errorf(codes.PermissionDenied, "the stage %s is an intermediate step of job %s, so reading it needs a grant on the job's input topics. %s",
				stage.Label(), stage.Plan.Name, status.Convert(err).Message())
		}
	}
	return nil
}

// checkFile refuses a job unless the caller has grants on its name, and on all that it reads and writes. Nodes do both with their own logins.
func (s *Server) checkFile(ctx context.Context, j *plan.Plan) (err error) {
	rights := access.RightsOf(ctx)
	if rights == nil {
		return nil
	}
	need := func(role secure.Role, on access.Scope, name string) {
		if err == nil {
			err = rights.Need(role, on, name)
		}
	}
	need(rights.Least, access.Jobs, j.Name)
	for _, in := range j.UserSources() {
		if on, name, needed := sourceGrant(in); needed {
			need(secure.Reader, on, name)
		}
		if in.CopyOf != "" {
			need(secure.Writer, access.Topics, in.Topic)
		}
	}
	for _, out := range j.Outputs {
		if out.Topic != "" {
			need(secure.Writer, access.Topics, out.Topic)
		} else {
			need(secure.Writer, access.Targets, out.Sink.Kind()+":"+out.Sink.Target())
		}
		for _, topic := range sinks.SubjectTopics(out.Sink) {
			need(secure.Writer, access.Topics, topic)
		}
	}
	return err
}

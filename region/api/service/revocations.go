package service

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/history"
	"github.com/watershed-db/watershed/region/api/summary"
)

// A node asks all others for their revocations this often, but no more than ten in a second.
const (
	revocationsEvery = 2 * time.Second
	revocationsPause = 100 * time.Millisecond
)

// followRevocations tells the guard what other nodes refuse, until ctx ends. Reports need no leader and no majority.
func (r *Reporter) followRevocations(ctx context.Context) {
	s := r.Server
	for s.o.Guard.Mode().TakesTLS() {
		answers := map[string]*access.Standing{}
		for _, report := range s.collectUntil(ctx, &reportv1.ReportRequest{TokensDigest: new(s.o.Guard.FileDigest())}) {
			region := report.GetRegion().GetName() + "/"
			if len(report.GetNodes()) == 0 {
				answers[region] = nil
			}
			for _, n := range report.GetNodes() {
				answers[region+n.GetNode().GetId()] = standingOf(n)
			}
		}
		delete(answers, s.o.Region+"/"+s.o.Node)
		for _, text := range s.o.Guard.Hear(answers) {
			r.events.Add(time.Now().UnixMilli(), history.Change{Kind: "access", Text: text, About: &watershedv1.Subject{Region: s.o.Region, Node: s.o.Node}})
		}
		if !clock.Sleep(ctx, max(revocationsEvery, time.Duration(len(answers))*revocationsPause)) {
			s.o.Guard.Store()
			return
		}
	}
}

// standingOf returns nil for a node that has not answered.
func standingOf(n *reportv1.NodeReport) *access.Standing {
	if n.GetNode().GetNote() != "" {
		return nil
	}
	t := n.GetTokens()
	return &access.Standing{Refused: t.GetRefused(), File: t.GetDigest(), Refusing: t.GetRefusing(), Subjects: t.GetSubjects()}
}

// reportTokens returns the part of a report that a request may ask for.
func (s *Server) reportTokens(in *reportv1.ReportRequest) *reportv1.Tokens {
	if in.TokensDigest == nil {
		return nil
	}
	own := s.o.Guard.Standing(in.GetTokensDigest())
	return &reportv1.Tokens{Refused: own.Refused, Digest: own.File, Refusing: own.Refusing, Subjects: own.Subjects}
}

// logins returns what the overview says of tokens and the provider.
func (s *Server) logins() (l summary.Logins) {
	l.Unconfirmed, l.OtherFile = s.o.Guard.Differences()
	l.Provider = s.o.Guard.ProviderTrouble()
	return l
}

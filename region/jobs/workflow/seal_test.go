package workflow

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A log of region b was reset. A majority agrees on where the old one ends: at the greatest point that any region tells. Who was silent is
// named, as having had no say and as not having heard of the seal.
func TestALogIsSealedWhileARegionIsSilent(t *testing.T) {
	log := crdt.Source{Region: "b", Topic: "rides"}
	for name, x := range map[string]struct {
		silent  []string
		refused string
	}{
		"all answer":     {},
		"one is silent":  {silent: []string{"c"}},
		"two are silent": {silent: []string{"c", "d"}, refused: "2 of 4 regions respond, but a majority must agree"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "b", "c", "d")
				w.play = func(region string, in proto.Message) (proto.Message, error) {
					if slices.Contains(x.silent, region) {
						return nil, errSilent
					}
					ask, ok := in.(*peerv1.HoldLogRequest)
					switch {
					case !ok || ask.GetFinish():
						return nil, nil
					case ask.GetLook():
						return &peerv1.HoldLogResponse{Stopped: "it was reset", Replaced: true, Start: 3}, nil
					}
					stands := crdt.Point{Offset: map[string]int64{"b": 70, "c": 50, "d": 60}[region]}
					return &peerv1.HoldLogResponse{Ends: []*peerv1.SealedAt{{Generation: make([]byte, 16), Source: crdt.AppendSource(nil, log),
						Point: crdt.AppendPoint(nil, stands)}}}, nil
				}
				out, err := w.SealSource(t.Context(), &watershedv1.SealSourceRequest{Source: "b/rides/0"})
				if x.refused != "" {
					if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), x.refused) || w.promised(log) {
						t.Errorf("%v, and a takes no more of the log: %v", err, w.promised(log))
					}
					return
				}
				if err != nil {
					t.Fatal(err)
				}
				got := out.GetSources()[0]
				if got.GetEnd() != 70 || got.GetFirst() != 3 || !slices.Equal(got.GetSilent(), x.silent) || !slices.Equal(out.GetMissing(), x.silent) {
					t.Errorf("sealed: %v", out)
				}
				if seal := w.catalog().Seal(log); seal == nil || seal.First != 3 || !w.promised(log) {
					t.Errorf("the catalog has %v", seal)
				}
				if _, err := w.SealSource(t.Context(), &watershedv1.SealSourceRequest{Source: "b/rides/0@0", From: new(int64)}); status.Code(err) != codes.FailedPrecondition {
					t.Errorf("it goes on from elsewhere: %v", err)
				}
			})
		})
	}
}

// A log that is sealed without its region goes on where that says, once it answers.
func TestASealIsFinishedWhenTheRegionAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, lost := newWorld(t, "b", "c"), true
		w.play = func(region string, in proto.Message) (proto.Message, error) {
			ask, ok := in.(*peerv1.HoldLogRequest)
			switch {
			case region == "b" && lost:
				return nil, errSilent
			case ok && ask.GetLook():
				return &peerv1.HoldLogResponse{Stopped: "a seal of it was begun", Start: 40}, nil
			}
			return nil, nil
		}
		seal := func(lost bool) (*watershedv1.SealedSource, error) {
			out, err := w.SealSource(t.Context(), &watershedv1.SealSourceRequest{Source: "b/rides/0@0", Lost: lost})
			if err != nil {
				return nil, err
			}
			return out.GetSources()[0], nil
		}
		if _, err := seal(false); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "region b must report the state of its partition") {
			t.Errorf("sealed without its region, unasked: %v", err)
		}
		if got, err := seal(true); err != nil || got.GetFirst() != catalog.Undecided {
			t.Fatalf("sealed: %v, %v", got, err)
		}
		lost = false
		if got, err := seal(false); err != nil || got.GetFirst() != 40 || !slices.Equal(got.GetSilent(), []string{"b"}) {
			t.Errorf("finished: %v, %v", got, err)
		}
	})
}

func TestAWitnessStandsInOnlyForTheRegionWhoseLogIsSealed(t *testing.T) {
	for name, x := range map[string]struct {
		log     crdt.RegionID
		silent  []string
		refused string
	}{
		"the log's region is lost": {log: "b", silent: []string{"b"}},
		"the witness is silent":    {log: "b", silent: []string{"b", "w"}, refused: "1 of 3 regions and witnesses respond"},
		"the other region is lost": {log: "a", silent: []string{"b"}, refused: "1 of 2 regions respond"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "b")
				w.Regions = append(w.Regions, config.Region{Name: "w", Member: 3, Witness: true})
				w.play = func(region string, _ proto.Message) (proto.Message, error) {
					if slices.Contains(x.silent, region) {
						return nil, errSilent
					}
					return nil, nil
				}
				log := crdt.Source{Region: x.log, Topic: "rides"}
				seal, err := w.agreeOnSeal(t.Context(), w.Holders(), log, false)
				switch {
				case x.refused != "":
					if !strings.Contains(status.Convert(err).Message(), x.refused) || w.promised(log) {
						t.Errorf("%v, and a takes no more of the log: %v", err, w.promised(log))
					}
				case err != nil || !slices.Equal(seal.Silent, []crdt.RegionID{"b"}) || !w.promised(log):
					t.Errorf("sealed: %+v, %v", seal, err)
				}
			})
		})
	}
}

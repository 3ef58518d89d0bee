package peering

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/router"
)

const (
	// discoverEvery is how often a node asks each other region where its nodes are by default.
	discoverEvery = 5 * time.Second
	// nodesWithin bounds one such request, with its new connection. An address that is silent fails sooner.
	nodesWithin = router.ConnectWithin
	// discoverAtOnce is how many addresses of a region are tried at a time.
	discoverAtOnce = 8

	// maxAddresses bounds a list of addresses in bytes, in the file and in an answer.
	maxAddresses = 1 << 20

	addressesFile = "addresses.json"
	addressesTemp = "addresses.json.new"
	// AddressesVersion is that of the file with the addresses of other regions.
	AddressesVersion = 1
)

// discoverer keeps the directory of other regions' nodes up to date, with a copy in the data folder. A node that was down
// finds them again through it, even if all configured addresses are dead.
type discoverer struct {
	*Peers
	kept []addresses // as in the file
}

// addresses is what the file keeps of a region.
type addresses struct {
	Region string   `json:"region"`
	Member uint16   `json:"member"`
	GRPC   []string `json:"grpc"`
}

type addressBook struct {
	Version int         `json:"version"`
	Regions []addresses `json:"regions"`
}

// Discover asks the other regions where their nodes are, until ctx ends. every is the interval, 0 for the default.
func (p *Peers) Discover(ctx context.Context, every time.Duration) {
	if len(p.Directory.Regions()) == 0 || p.o.Config.Peers.Fixed {
		return
	}
	every = cmp.Or(every, discoverEvery)
	l := &discoverer{Peers: p}
	l.load()
	for round := range clock.Rounds(ctx, every) {
		var asking sync.WaitGroup
		for _, region := range p.Directory.Regions() {
			if p.id.Removed(region) {
				continue
			}
			asking.Go(func() { l.ask(ctx, region, round) })
		}
		asking.Wait()
		l.save()
	}
}

// ask gets a region's list of nodes from one of them, and checks which are reachable from here. It asks a different node
// each round, since one may be out of touch with the rest.
func (l *discoverer) ask(ctx context.Context, region crdt.RegionID, round int) {
	ctx, cancel := context.WithTimeout(ctx, 2*nodesWithin) // for the list and a check; waiting longer won't help if the region is gone
	defer cancel()
	known := l.Directory.Addresses(region)
	for i := range known {
		address := known[(i+round)%len(known)]
		answer, err := l.Nodes(ctx, region, address)
		if err != nil {
			l.logger.Debug("a node of another region does not list its region's nodes", "region", region, "address", address, "error", err)
			continue
		}
		for _, gone := range l.Directory.Tell(region, answer.GetRevision(), answer.GetGrpc()) {
			l.logger.Info("a node of another region is gone", "region", region, "address", gone)
			l.links.Forget(gone)
			l.o.Conns.Forget(gone)
		}
		l.Directory.Answered(region, address)
		break
	}
	var trying errgroup.Group
	trying.SetLimit(discoverAtOnce)
	for _, address := range l.Directory.Unproven(region) {
		trying.Go(func() error {
			if _, err := l.Nodes(ctx, region, address); err != nil {
				l.logger.Debug("a node of another region does not answer", "region", region, "address", address, "error", err)
				return nil
			}
			l.Directory.Answered(region, address)
			l.logger.Info("a node of another region is known", "region", region, "address", address)
			return nil
		})
	}
	_ = trying.Wait() // none fails
}

// Nodes asks one node of a region for the addresses of all its nodes. That takes a new connection, so it also measures the round trip.
func (p *Peers) Nodes(ctx context.Context, region crdt.RegionID, address string) (*peerv1.NodesResponse, error) {
	var roundTrip atomic.Int64
	measured := func(d time.Duration) { roundTrip.Store(int64(d)) }
	answer, err := AskNodes(ctx, p.id.Hello(0), address, p.o.Guard.DialOptions(string(region)), measured)
	if err != nil {
		return nil, err
	}
	if answer.GetRegion() != string(region) {
		return nil, fmt.Errorf("the node at %s is in region %.64q, expected region %s: check the region addresses in the configuration file", address, answer.GetRegion(), region)
	}
	p.o.Conns.RecordRoundTrip(string(region), time.Duration(roundTrip.Load())) // only now is it known whose round trip that is
	return answer, nil
}

// AskNodes asks at an address over a one-off connection, because an unverified address may lead anywhere. measured, if not nil, is
// called with the connection's round trip.
func AskNodes(ctx context.Context, hello *peerv1.Hello, address string, securing []grpc.DialOption, measured func(time.Duration)) (*peerv1.NodesResponse, error) {
	conn, err := grpc.NewClient("passthrough:///"+address, slices.Concat(router.DialOptions(), securing, router.BetweenRegions(nil, measured))...)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, nodesWithin)
	defer cancel()
	return peerv1.NewPeerServiceClient(conn).Nodes(ctx, &peerv1.NodesRequest{Hello: hello}, grpc.MaxCallRecvMsgSize(maxAddresses))
}

// load reads the file's addresses of regions whose member numbers are unchanged.
func (l *discoverer) load() {
	book, err := readAddresses(l.o.Config.Data)
	if err != nil {
		l.logger.Warn("the addresses of other regions that were learned can't be read; the configured ones are used", "error", err)
		return
	}
	l.kept = book.Regions
	for _, m := range l.id.Members {
		for _, r := range book.Regions {
			if r.Region != string(m.Region) || r.Member != m.Number {
				continue
			}
			l.Directory.Tell(m.Region, 0, r.GRPC)
			for _, address := range l.Directory.Unproven(m.Region) {
				l.Directory.Proven(m.Region, address)
			}
		}
	}
}

// save writes the file if anything was learned since it was last written.
func (l *discoverer) save() {
	var now []addresses
	for _, m := range l.id.Members {
		if list := l.Directory.Learned(m.Region); len(list) > 0 {
			now = append(now, addresses{string(m.Region), m.Number, slices.Sorted(slices.Values(list))})
		}
	}
	if slices.EqualFunc(now, l.kept, func(a, b addresses) bool {
		return a.Region == b.Region && a.Member == b.Member && slices.Equal(a.GRPC, b.GRPC)
	}) {
		return
	}
	if err := datadir.WriteJSON(l.o.Config.Data, addressesTemp, addressesFile, addressBook{AddressesVersion, now}); err != nil {
		l.logger.Warn("could not save the addresses of other regions", "error", err)
		return
	}
	l.kept = now
}

// readAddresses returns an empty book where there is no file.
func readAddresses(dir string) (addressBook, error) {
	var book addressBook
	name := filepath.Join(dir, addressesFile)
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return book, nil
	}
	if err != nil {
		return book, err
	}
	if info.Size() > maxAddresses {
		return book, fmt.Errorf("corrupt file %s: its size of %d bytes exceeds the limit of %d. The file only caches the addresses of other regions, so it is ignored", addressesFile, info.Size(), maxAddresses)
	}
	b, err := os.ReadFile(name)
	if err != nil {
		return book, err
	}
	if err := json.Unmarshal(b, &book); err != nil || book.Version < 1 {
		return addressBook{}, fmt.Errorf("%s is damaged", addressesFile)
	}
	if book.Version > AddressesVersion {
		return addressBook{}, fmt.Errorf("%w: %s has format %d, and this build supports up to %d. The file only caches the addresses of other regions, so it is ignored", datadir.ErrNewer, addressesFile, book.Version, AddressesVersion)
	}
	return book, nil
}

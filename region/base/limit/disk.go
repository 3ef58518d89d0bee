package limit

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// lookEvery is how often a Disk is checked.
	lookEvery = 200 * time.Millisecond
	// diskWait is the retry delay given to callers that are refused for lack of space.
	diskWait = 2 * time.Second
	// defaultFloor and defaultPart bound the space that is kept free by default: whichever is less.
	defaultFloor = 1 << 30
	defaultPart  = 10
	// warnEvery is how often the log says that a disk is filling.
	warnEvery = 10 * time.Minute
	// remedy ends what is said of a disk without room.
	remedy = "give the largest job a retention or a ttl, delete a job, or add disk space"
)

// Space is a file system's total and available space, in bytes.
type Space struct{ Total, Free uint64 }

// Disk keeps some of a file system free: there must be space left for the work that frees space, and for logging what was
// promised. It is safe for concurrent use.
type Disk struct {
	// Largest, if set before Run, returns the job that takes the most space, for the log.
	Largest func() (job string, bytes uint64)

	path   string
	floor  uint64 // as configured; 0: by default
	stat   func(path string) (Space, error)
	logger hclog.Logger

	mu      sync.Mutex
	space   Space
	short   bool
	refused uint64
}

// NewDisk returns a Disk that keeps floor bytes free on the file system of path; 0 means 1 GiB, or a tenth of the file
// system if that is less. stat is StatFS, except in tests.
func NewDisk(path string, floor uint64, stat func(string) (Space, error), logger hclog.Logger) (*Disk, error) {
	d := &Disk{path: path, floor: floor, stat: stat, logger: logger}
	s, err := stat(path)
	if err != nil {
		return nil, fmt.Errorf("read the free disk space of %s: %w", path, err)
	}
	d.note(s)
	return d, nil
}

// Run checks the disk until ctx ends. While a check hangs, the previous result applies.
func (d *Disk) Run(ctx context.Context) {
	var warned time.Time
	for clock.Sleep(ctx, clock.Next(lookEvery)) {
		s, err := d.stat(d.path)
		if err != nil {
			continue
		}
		if floor := uint64(d.Floor()); s.Free < 2*floor && time.Since(warned) >= warnEvery {
			warned = time.Now()
			d.warn(s.Free, floor)
		}
		d.note(s)
	}
}

// warn says what fills the disk.
func (d *Disk) warn(free, floor uint64) {
	fields := []any{"path", d.path, "free", free, "min_free", floor}
	if d.Largest != nil {
		job, bytes := d.Largest()
		fields = append(fields, "largest_job", job, "job_bytes", bytes)
	}
	d.logger.Warn("the disk is filling, and ingestion stops at min_free: "+remedy, fields...)
}

func (d *Disk) note(s Space) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.space = s
	floor := d.floorLocked()
	switch {
	case !d.short && s.Free < floor:
		d.short = true
		d.logger.Error("the disk is nearly full: new writes are refused until there is room", "path", d.path,
			"free", s.Free, "min_free", floor)
	case d.short && s.Free >= floor+floor/16: // so that it does not flap
		d.short = false
		d.logger.Info("the disk has room again: writes are taken", "path", d.path, "free", s.Free, "min_free", floor)
	}
}

func (d *Disk) floorLocked() uint64 {
	if d.floor > 0 {
		return d.floor
	}
	return min(defaultFloor, d.space.Total/defaultPart)
}

// Room fails with *Exhausted while free space is below the floor.
func (d *Disk) Room() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.short {
		return nil
	}
	d.refused++
	return &Exhausted{"disk: " + lacking(d.space.Free, d.floorLocked()) + "; " + remedy, diskWait}
}

func lacking(free, floor uint64) string {
	return fmt.Sprintf("%d bytes are free, %d are kept (store.min_free)", free, floor)
}

// Shortage is a node whose free space is below its floor.
type Shortage struct {
	Node        string
	Free, Floor uint64 // bytes
}

// Majority fails with *Exhausted if fewer than a majority of a group's voters have room. A minority that is short of space
// blocks nothing: acknowledged writes are on disks that have room, and the others can be cleared, filled up and caught up
// later. It does not look at this node's own disk.
func (d *Disk) Majority(voters []string, short []Shortage) error {
	var who []string
	for _, s := range short {
		if slices.Contains(voters, s.Node) {
			who = append(who, s.Node+": "+lacking(s.Free, s.Floor))
		}
	}
	if len(voters)-len(who) > len(voters)/2 || len(voters) == 0 {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refused++
	slices.Sort(who)
	what := fmt.Sprintf("disks of %d of %d nodes: %s; %s", len(who), len(voters), strings.Join(who, "; "), remedy)
	return &Exhausted{what, diskWait}
}

// State returns the bytes that were free at the last check, those that are kept free, and whether Room fails.
func (d *Disk) State() (free, floor uint64, short bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.space.Free, d.floorLocked(), d.short
}

// Floor returns how many bytes are kept free.
func (d *Disk) Floor() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return int64(d.floorLocked())
}

// Free returns how many bytes were free at the last check.
func (d *Disk) Free() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return int64(d.space.Free)
}

// Refused returns how often Room and Majority have failed.
func (d *Disk) Refused() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.refused
}

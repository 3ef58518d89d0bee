package archive

import (
	"context"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/log"
)

// index returns the first offsets of up to limit files, in order, from an offset on.
type index func(ctx context.Context, from int64, limit int) ([]int64, error)

// pageSize is how many names an object store returns for one request.
const pageSize = 1000

// floor returns the greatest first offset that is not above offset, or -1. Object stores list only forwards, so it bisects.
func (list index) floor(ctx context.Context, offset int64) (int64, error) {
	best := int64(-1)
	for from, high := int64(0), offset; best < high; from = best + 1 + (high-best-1)/2 {
		page, err := list(ctx, from, pageSize)
		if err != nil {
			return 0, err
		}
		n, _ := slices.BinarySearch(page, offset+1)
		switch n {
		case 0:
			high = from - 1
		case pageSize:
			best = page[n-1]
		default:
			return page[n-1], nil
		}
	}
	return best, nil
}

// ceiling returns the least first offset that is not below offset, or maxOffset.
func (list index) ceiling(ctx context.Context, offset int64) (int64, error) {
	page, err := list(ctx, offset, 1)
	if len(page) == 0 {
		return maxOffset, err
	}
	return page[0], err
}

// start returns the offset from which the chain has records, or end if it has none below end.
func (c chain) start(ctx context.Context, list index, end int64) (_ int64, err error) {
	for from := int64(0); ; {
		from, err = list.ceiling(ctx, from)
		if err != nil || from >= end {
			return end, err
		}
		s, err := c.summary(ctx, from)
		switch {
		case errors.Is(err, errMissing): // it has just expired
			from++
		case err != nil && !log.Unfit(err):
			return 0, err
		case err != nil || !s.Lost: // a damaged file stops its reader, who says so
			return from, nil
		default:
			from = s.Next
		}
	}
}

// seekTime returns the offset up to which all files are stamped before t. It looks at those that begin below end, and reports
// whether one of them is not.
func (c chain) seekTime(ctx context.Context, list index, t, end int64) (low int64, stamped bool, err error) {
	low, err = c.start(ctx, list, end)
	for high := end; err == nil && low < high; {
		middle := low + (high-low)/2
		from, err := list.ceiling(ctx, middle)
		if err == nil && from >= high { // the upper half has no file, so few are left
			high = middle
			from, err = list.ceiling(ctx, low)
		}
		if err != nil || from >= high {
			return low, stamped, err
		}
		switch s, err := c.summary(ctx, from); {
		case err != nil && !log.Unfit(err):
			return 0, false, err
		case err == nil && s.Latest < t:
			low = s.Next
		default: // a damaged file may hold any time
			high, stamped = from, true
		}
	}
	return low, stamped, err
}

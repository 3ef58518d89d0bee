package probe

import "time"

// A node counts as busy for busyFor after a tick that was minLag late.
const minLag, busyFor = 5 * time.Millisecond, 10 * time.Second

// Slack returns how much longer than DeadAfter a node may be silent because this one is overloaded, as of the last Tick.
func (d *Detector) Slack() time.Duration { return d.slack }

// noteLag records whether the present Tick is late.
func (d *Detector) noteLag(now time.Time) {
	if !d.ticked.IsZero() && now.Sub(d.ticked)-d.pause >= minLag {
		d.lagged = now
	}
}

// noteArrival records a pause if this node has heard nobody for a while, although the packet shows that no probe was lost.
// Unless this node is busy, the network or the senders have caused the delay. was is the packet's sender, or nil for a new one.
func (d *Detector) noteArrival(now time.Time, was *peer, p Packet) {
	busy := now.Sub(d.lagged) < busyFor
	if busy && was != nil && was.last.Boot == p.Boot && p.Sequence == was.last.Sequence+1 {
		d.pauses.Add(now, now.Sub(d.received)-2*d.timing.Interval) // the pace of an idle node
	}
	d.received = now
}

func (p *Prober) slack() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.detector.Slack()
}

// reportSlack passes the slack on after a tick, and logs when an overload begins and ends.
func (p *Prober) reportSlack() {
	before, slack := p.reportedSlack, p.slack()
	p.reportedSlack = slack
	switch {
	case before == 0 && slack == 0:
		return
	case before == 0:
		p.o.Logger.Warn("this node is overloaded and pauses repeatedly, so it waits longer before a failover; add CPU or reduce the load",
			"slack", slack.Round(time.Millisecond))
	case slack == 0:
		p.o.Logger.Info("this node is no longer overloaded, and its failover timeouts are back to normal")
	}
	if p.o.Overloaded != nil {
		p.o.Overloaded(slack)
	}
}

package replica

import "github.com/watershed-db/watershed/region/shard"

// jobCheck keeps a machine from applying anything once it meets a job that Options.CheckJob refuses. Only the applying goroutine uses it.
type jobCheck struct {
	check  func(inForce uint32, j shard.StoredJob) error // may be nil
	failed error
}

func (c *jobCheck) of(st *shard.State, j shard.StoredJob) error {
	if c.failed == nil && c.check != nil {
		c.failed = c.check(st.Format, j)
	}
	return c.failed
}

func (c *jobCheck) ofState(st *shard.State) error {
	for _, g := range st.Stored() {
		if err := c.of(st, shard.StoredJob{ID: g.ID, Name: g.Name, File: g.Plan.File, Pinned: g.Pinned}); err != nil {
			return err
		}
	}
	return nil
}

// Apply implements group.Machine.
func (m machine) Apply(index uint64, raw []byte) any {
	if m.jobs.failed != nil {
		return m.jobs.failed
	}
	if shard.KindOf(raw) != shard.KindAddGeneration {
		return m.Machine.Apply(index, raw)
	}
	if decoded, err := shard.Decode(raw); err == nil { // else the machine fails
		c := decoded.(*shard.AddGeneration)
		if err := m.jobs.of(m.State(), shard.StoredJob{ID: c.ID, Name: c.Name, File: c.File, Pinned: c.Pinned}); err != nil {
			m.damaged(err)
			return err
		}
	}
	return m.Machine.Apply(index, raw)
}

// Restore implements group.Machine.
func (m machine) Restore(dir string) error {
	if err := m.Machine.Restore(dir); err != nil {
		return err
	}
	err := m.jobs.ofState(m.State())
	if err != nil {
		m.damaged(err)
	}
	return err
}

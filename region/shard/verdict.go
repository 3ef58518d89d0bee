package shard

import (
	"errors"

	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/internal/state/verdict"
)

func (a *applier) enterVerdict(c *verdict.Enter) {
	if !a.ownsRegistry(c) {
		return
	}
	switch e, err := c.Entry(a.st.registry); {
	case errors.Is(err, verdict.ErrEntered):
		a.end(Duplicate, "")
	case err != nil:
		a.end(Refused, "%v", err)
	default:
		a.entered(a.editRegistry(), e)
	}
}

func (a *applier) tellVerdicts(c *verdict.Tell) {
	if !a.st.verdicts.Before(c.At) {
		a.end(Duplicate, "")
		return
	}
	a.st.verdicts = *c
	a.Set(name(nameVerdicts), c.AppendBody([]byte{registry.RecordVersion}))
	a.end(Applied, "")
}

// barredByVerdict returns why the verdicts that the shard was told of refuse an Advance, or "".
func (a *applier) barredByVerdict(c *Advance) string {
	for i := 0; i < len(c.Ranges) && len(a.st.verdicts.Verdicts) > 0; i++ {
		if why := a.st.verdicts.Bars(c.Generation, &c.Ranges[i]); why != "" {
			return why
		}
	}
	return ""
}

func (l *loader) verdicts(_, value *registry.Reader) {
	value.RecordVersion()
	l.st.verdicts.ReadBody(value)
}

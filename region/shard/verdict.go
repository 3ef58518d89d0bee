package shard

import (
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/verdict"
)

// barredByVerdict returns why the verdicts that the shard was told of refuse an Advance, or "".
func (a *applier) barredByVerdict(c *Advance) string {
	told := LastTell[*catalog.TellVerdicts](a.st)
	for i := 0; i < len(c.Ranges) && !told.Empty(); i++ {
		if why := verdict.Bars(told, c.Generation, &c.Ranges[i]); why != "" {
			return why
		}
	}
	return ""
}

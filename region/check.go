package region

import (
	"github.com/watershed-db/watershed/region/config"
	"github.com/watershed-db/watershed/region/internal/datadir"
)

// TryData returns why a node would refuse its data folder. It changes nothing, and the node may be running.
func TryData(c config.Config) error { return datadir.Try(c) }

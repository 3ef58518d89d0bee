package datadir

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	// ConversionFolder holds the votes and states of region/node/migrate, while it converts the data folder.
	ConversionFolder = "conversion"
	// checkedFile holds the newest format of the last build that has found nothing to convert.
	checkedFile = "checked"
	checkedTemp = "checked.new"
)

func checkedContent() string { return fmt.Sprintf("%d\n", format.Newest) }

// IsUnchecked reports whether a folder has Raft state that may need a conversion.
func IsUnchecked(dir string) bool {
	if _, err := os.Stat(filepath.Join(dir, RaftFolder)); err != nil {
		return false
	}
	checked, _ := os.ReadFile(filepath.Join(dir, checkedFile))
	return string(checked) != checkedContent()
}

// MarkChecked notes that this build can run on a folder. An earlier build that runs on it meanwhile does not change that.
func MarkChecked(dir string) error {
	if checked, _ := os.ReadFile(filepath.Join(dir, checkedFile)); string(checked) == checkedContent() {
		return nil
	}
	return writeWhole(dir, checkedTemp, checkedFile, []byte(checkedContent()))
}

// Converting reports whether the conversion of a folder has begun, and not ended.
func Converting(dir string) bool {
	id, _ := ReadIdentity(dir)
	return id != nil && id.Converting
}

// MarkUnchecked undoes MarkChecked, for a folder that has since been given what this build can't run.
func MarkUnchecked(dir string) error {
	if err := os.RemoveAll(filepath.Join(dir, checkedFile)); err != nil {
		return err
	}
	return durable.SyncFolder(dir)
}

// BeginConversion makes every earlier build refuse the folder.
func BeginConversion(c config.Config) error { return writeIdentity(c, true) }

// EndConversion removes the ConversionFolder, and undoes BeginConversion. An earlier build then refuses the shards that it does not know.
func EndConversion(c config.Config) error {
	if err := os.RemoveAll(filepath.Join(c.Data, ConversionFolder)); err != nil || !Converting(c.Data) {
		return err
	}
	return writeIdentity(c, false)
}

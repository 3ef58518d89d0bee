package aboutcmd

import (
	"cmp"
	"maps"
	"runtime/debug"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/dev"
	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log/archive"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region"
)

// versionJSON describes a binary and the formats that it understands.
type versionJSON struct {
	Version  string `json:"version"`
	Revision string `json:"revision"` // of the source code; "" if the build does not know
	Modified bool   `json:"modified"` // the source code was changed after that revision
	Go       string `json:"go"`
	API      string `json:"api"`
	Folder   int    `json:"data_folder"`
	// Formats are the versions of everything written to disks, stores and connections; internal/format/DESIGN.md names them.
	Formats map[string]int `json:"formats"`
}

// NewVersion returns `watershed version`.
func NewVersion(release string) *cobra.Command {
	var o cli.OutputFlags
	cmd := &cobra.Command{
		Use:               "version",
		Short:             "Print the version of this binary, and the formats that it supports",
		Example:           "  watershed version --output json",
		Args:              cli.ExactArgs(0),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f, err := o.Format(cmd)
			if err != nil {
				return err
			}
			v := describeBuild(release)
			if f != output.Table {
				return output.Object(cmd.OutOrStdout(), f, v)
			}
			t := output.NewTable(cmd.OutOrStdout(), "watershed", v.Version)
			t.Add("revision", v.Revision)
			t.Add("go", v.Go)
			t.Add("api", v.API)
			for _, name := range lists.SortedKeys(v.Formats) {
				t.Add(name, strconv.Itoa(v.Formats[name]))
			}
			return t.Flush()
		},
	}
	o.AddFlags(cmd)
	return cmd
}

// Version returns the version of this binary: the name of its release if it has one, and else the module's version.
func Version(release string) string { return describeBuild(release).Version }

func describeBuild(release string) versionJSON {
	v := versionJSON{
		Version: "unknown", API: string(watershedv1.File_watershed_v1_state_proto.Package()), Folder: region.FolderVersion,
		Formats: region.Formats(),
	}
	maps.Copy(v.Formats, dev.Formats())
	v.Formats["copied log"], v.Formats["archive"] = mirror.FormatVersion, archive.FormatVersion
	maps.Copy(v.Formats, parts.Formats())
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	v.Version, v.Go = cmp.Or(release, info.Main.Version), info.GoVersion
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Revision = s.Value
		case "vcs.modified":
			v.Modified = s.Value == "true"
		}
	}
	return v
}

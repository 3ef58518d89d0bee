package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sqljob"
)

func newJobImport() *cobra.Command {
	var in dialectFlag
	cmd := &cobra.Command{
		Use:   "import FILE.sql",
		Short: "Print a script for Flink SQL or RisingWave in Watershed's SQL",
		Long: "Translate a script for Flink SQL or RisingWave, check its jobs, and print them in Watershed's SQL. Standard error\n" +
			"gets a line for all that was ignored or replaced. Nothing is applied, and no password is printed. Every command that\n" +
			"takes a job also takes the script itself.",
		Example: "  watershed job import flink.sql > sales.sql",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || !sqljob.IsSQL(args[0]) {
				return usagef("%s takes one file, whose name ends in .sql", cmd.CommandPath())
			}
			written, err := in.read("job", args[0])
			if err != nil {
				return err
			}
			if err := errInvalid(ofJobs.validateHere(args, [][]byte{written})); err != nil {
				return err
			}
			text, report, err := sqljob.Import(args[0], written)
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), text)
			warn(cmd, args[0], report)
			return err
		},
	}
	in.flag(cmd)
	return cmd
}

// dialectFlag is the value of --dialect.
type dialectFlag string

func (d *dialectFlag) flag(cmd *cobra.Command) {
	cmd.Flags().Var(d, "dialect", "the `ENGINE` that a file in SQL is written for, if the file does not tell: "+strings.Join(dialect.Names, ", "))
}

func (d *dialectFlag) String() string { return string(*d) }

func (*dialectFlag) Type() string { return "string" }

func (d *dialectFlag) Set(name string) error {
	if !slices.Contains(dialect.Names, name) {
		return fmt.Errorf("want one of %s", strings.Join(dialect.Names, ", "))
	}
	*d = dialectFlag(name)
	return nil
}

// read is readFile for a file in the dialect.
func (d *dialectFlag) read(what, name string) ([]byte, error) {
	written, err := readFile(what, name)
	return sqljob.InDialect(d.String(), name, written), err
}

package tablecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// errNoValue says that a key has no value: it gives one line and status 1.
var errNoValue = errors.New("the key has no value")

// tableWrite is a command that writes one key of a table and prints nothing.
type tableWrite struct {
	use, short, long, example string
	args                      int // number of arguments after TABLE KEY
	optional                  int // how many of the last ones are optional
	run                       func(ctx context.Context, t *client.Table, key string, args []string) error
	done                      func(key string, args []string) string // the message on a terminal after success; nil for none
}

func (w tableWrite) command() *cobra.Command {
	cmd := &cobra.Command{
		Use: w.use, Short: w.short, Example: "  watershed table " + w.example + " --endpoint 127.0.0.1:7401",
		Long: w.long + "\n\n" +
			"The write is applied only once, however often the command retries it. If its outcome is still unknown at the timeout,\n" +
			"the exit status is 3: it may have been applied, and running the command again is a new write.",
		Args: func(cmd *cobra.Command, args []string) error {
			if n := len(args) - 2; n > w.args || n < w.args-w.optional {
				return cli.Usagef("%s takes %s, not %d arguments", cmd.CommandPath(), strings.Join(strings.Fields(w.use)[1:], " "), len(args))
			}
			return nil
		},
		ValidArgsFunction: cli.CompleteTables,
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, _ output.Format, args []string) error {
		if err := w.run(ctx, c.Table(args[0]), args[1], args[2:]); err != nil {
			return fmt.Errorf("%s %s %s: %w", cmd.Name(), args[0], args[1], err)
		}
		if w.done != nil && output.IsTerminal(cmd.ErrOrStderr()) {
			fmt.Fprintf(cmd.ErrOrStderr(), "watershed: %s: %s\n", args[0], output.Printable(w.done(args[1], args[2:])))
		}
		return nil
	})
}

func newTableIncr(sign int64) *cobra.Command {
	w := tableWrite{
		use: "incr TABLE KEY [N]", short: "Add to a counter", long: "Add N, or 1, to a counter. In a table of type counter, N can't be negative.",
		example: "incr visits home 5", args: 1, optional: 1,
	}
	if sign < 0 {
		w.use, w.short = "decr TABLE KEY [N]", "Subtract from a counter"
		w.long, w.example = "Subtract N, or 1, from a counter of type updown.", "decr stock screws 5"
	}
	w.run = func(ctx context.Context, t *client.Table, key string, args []string) error {
		by := int64(1)
		if len(args) > 0 {
			var err error
			if by, err = strconv.ParseInt(args[0], 10, 64); err != nil || by == math.MinInt64 {
				return cli.Usagef("%q is not a 64-bit integer", args[0])
			}
		}
		return t.Increment(ctx, key, sign*by)
	}
	w.done = func(key string, args []string) string {
		by := cmp.Or(strings.Join(args, ""), "1")
		if sign < 0 {
			return by + " taken from " + key
		}
		return by + " added to " + key
	}
	return w.command()
}

func newTablePut() *cobra.Command {
	return tableWrite{
		use: "put TABLE KEY VALUE", short: "Set the value of a key",
		long:    "Set the value of a key of an owned table or a register. In a register, the last writer of any region wins.",
		example: "put mottos home 'mind the gap'", args: 1,
		run: func(ctx context.Context, t *client.Table, key string, args []string) error {
			_, err := t.Put(ctx, key, []byte(args[0]))
			return err
		},
	}.command()
}

func newTableCAS() *cobra.Command {
	var version, value string
	var absent bool
	w := tableWrite{
		use: "cas TABLE KEY VALUE", short: "Set the value of a key if its current value is as expected",
		long: "Set the value of a key of an owned table if the current value is as expected: it has a given version\n" +
			"(`get --output json` prints it), equals a given value, or does not exist. Otherwise the exit status is 1.",
		example: "cas drivers 7 busy --value free", args: 1,
	}
	var cmd *cobra.Command
	w.run = func(ctx context.Context, t *client.Table, key string, args []string) error {
		var expect client.Expect
		given := 0
		if cmd.Flags().Changed("version") {
			given++
			v, ok := output.ParseVersion(version)
			if !ok {
				return cli.Usagef("--version %q: want EPOCH.POSITION, as get prints it", version)
			}
			expect.Version = v
		}
		if cmd.Flags().Changed("value") {
			given++
			expect.Value = []byte(value)
		}
		if absent {
			given++
		}
		if given != 1 {
			return cli.Usagef("cas needs one of --version, --value and --absent")
		}
		stands, err := t.CompareAndSet(ctx, key, expect, []byte(args[0]))
		switch {
		case errors.Is(err, client.ErrCompare) && stands == nil:
			return fmt.Errorf("%w: the key has no value; nothing was written", err)
		case errors.Is(err, client.ErrCompare):
			return fmt.Errorf("%w: the key's current version is %s; nothing was written", err, output.Version(stands))
		}
		return err
	}
	cmd = w.command()
	cmd.Flags().StringVar(&version, "version", "", "expect this version: EPOCH.POSITION")
	cmd.Flags().StringVar(&value, "value", "", "expect this value")
	cmd.Flags().BoolVar(&absent, "absent", false, "expect no value")
	return cmd
}

func newTableDelete() *cobra.Command {
	return tableWrite{
		use: "delete TABLE KEY", short: "Remove the value of a key", long: "Remove the value of a key of an owned table or a register, if it has one.",
		example: "delete mottos home",
		run: func(ctx context.Context, t *client.Table, key string, _ []string) error {
			return t.Delete(ctx, key)
		},
	}.command()
}

func newTableAdd() *cobra.Command {
	return tableWrite{
		use: "add TABLE KEY ELEMENT", short: "Add an element to a set", long: "Add an element to the set of a key.",
		example: "add tags home red", args: 1,
		run: func(ctx context.Context, t *client.Table, key string, args []string) error {
			return t.Add(ctx, key, []byte(args[0]))
		},
	}.command()
}

func newTableRemove() *cobra.Command {
	return tableWrite{
		use: "remove TABLE KEY ELEMENT", short: "Remove an element from a set",
		long: "Remove an element from the set of a key. In a table of type set, elements that another region adds at the same\n" +
			"time stay. In a table of type lww-set, the last writer wins.",
		example: "remove tags home red", args: 1,
		run: func(ctx context.Context, t *client.Table, key string, args []string) error {
			return t.Remove(ctx, key, []byte(args[0]))
		},
	}.command()
}

// lines returns a value as text: as it was put, as a number, or with one element per line.
func lines(v *watershedv1.TableValue) []byte {
	switch kind := v.GetKind().(type) {
	case *watershedv1.TableValue_Bytes:
		return append(append([]byte{}, kind.Bytes...), '\n')
	case *watershedv1.TableValue_Count:
		return []byte(count(kind.Count) + "\n")
	}
	var b []byte
	for _, e := range v.GetElements().GetElements() {
		b = append(append(b, e...), '\n')
	}
	return b
}

func count(v *watershedv1.Value) string {
	if big := v.GetBig(); big != "" {
		return big
	}
	return strconv.FormatInt(v.GetInt(), 10)
}

// getElement returns a set of one element if the set of a key has it.
func getElement(ctx context.Context, t *client.Table, key, element string) (*watershedv1.TableValue, error) {
	in, err := t.Contains(ctx, key, []byte(element))
	if err == nil && !in {
		err = fmt.Errorf("the set has no element %q", element)
	}
	return &watershedv1.TableValue{
		Key:  &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: key}},
		Kind: &watershedv1.TableValue_Elements{Elements: &watershedv1.Elements{Elements: [][]byte{[]byte(element)}}},
	}, err
}

func newTableGet() *cobra.Command {
	var o cli.Connection
	var element string
	cmd := &cobra.Command{
		Use:   "get TABLE KEY",
		Short: "Print the value of a key",
		Long: "Print the value of a key in the region that you connect to: the string that was put, the number of a counter, or the\n" +
			"elements of a set, one per line. With --output json or jsonl it is an object. If the key has no value, the exit status\n" +
			"is 1.",
		Example:           "  watershed table get visits home --endpoint 127.0.0.1:7401",
		Args:              cli.ExactArgs(2),
		ValidArgsFunction: cli.CompleteTables,
	}
	cmd.Flags().StringVar(&element, "element", "", "of a set, print only the element `TEXT`; the exit status is 1 if the set lacks it")
	return o.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) (err error) {
		var v *watershedv1.TableValue
		if cmd.Flags().Changed("element") {
			v, err = getElement(ctx, c.Table(args[0]), args[1], element)
		} else {
			v, err = c.Table(args[0]).Get(ctx, args[1])
		}
		if err == nil && v == nil {
			err = errNoValue
		}
		if err != nil {
			return fmt.Errorf("get %s %s: %w", args[0], args[1], err)
		}
		if o.Output == "" || f == output.Table {
			_, err := cmd.OutOrStdout().Write(lines(v))
			return err
		}
		shown, err := output.NewTableValue(v)
		if err != nil {
			return err
		}
		return output.Object(cmd.OutOrStdout(), f, shown)
	})
}

func newTableScan() *cobra.Command {
	var o cli.Connection
	var from string
	var limit int
	cmd := &cobra.Command{
		Use:   "scan TABLE",
		Short: "Print the keys of a table and their values",
		Long: "Print the keys of a table and their values in key order, from the region that you connect to. The scan is not a\n" +
			"consistent snapshot: each value was current at some moment during it.",
		Example:           "  watershed table scan visits --from h --limit 100 --endpoint 127.0.0.1:7401",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteTables,
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 0 {
				return cli.Usagef("--limit %d: want more than 0", limit)
			}
			return o.With(cmd, func(ctx context.Context, c *client.Client, f output.Format) error {
				t := output.NewTable(cmd.OutOrStdout(), "KEY", "VALUE")
				var all []output.TableValue
				err := c.Table(args[0]).Scan(ctx, from, limit, func(v *watershedv1.TableValue) error {
					shown, err := output.NewTableValue(v)
					key, e := output.Cell(v.GetKey())
					switch err = errors.Join(err, e); {
					case err != nil:
						return err
					case f == output.Table:
						t.Add(key, strings.ReplaceAll(strings.TrimSuffix(string(lines(v)), "\n"), "\n", ", "))
					case f == output.Lines:
						return output.Object(cmd.OutOrStdout(), f, shown)
					default:
						all = append(all, shown)
					}
					return nil
				})
				if err != nil {
					err = fmt.Errorf("scan %s: %w", args[0], err)
				}
				switch {
				case f == output.Table:
					return errors.Join(t.Flush(), err)
				case f == output.JSON && err == nil:
					return output.Objects(cmd.OutOrStdout(), f, all)
				}
				return err
			})
		},
	}
	o.AddFlags(cmd, time.Minute, "how long to try")
	cmd.Flags().StringVar(&from, "from", "", "the first key (default: all)")
	cmd.Flags().IntVar(&limit, "limit", 0, "print no more keys than this (default: all)")
	return cmd
}

// Api prints the busiest cell of each window of the job surge, and counts a visit.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	// The client uses TLS if WATERSHED_ACCESS names a folder.
	c, err := client.New(strings.Split(os.Getenv("WATERSHED_ENDPOINT"), ","))
	if err != nil {
		return err
	}
	defer c.Close()

	selection := &watershedv1.Selection{Job: "surge", OmitPoints: true}
	scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: selection, Top: 1, By: "requests"})
	if err != nil {
		return err
	}
	defer scan.Close()
	for scan.Next() {
		row := scan.Row() // scan.Columns() names its key and its values
		fmt.Println(row.GetWindowStartMs(), row.GetKey()[0].GetText(), row.GetValues()[0].GetInt())
	}
	if err := scan.Err(); err != nil {
		return err
	}

	visits := c.Table("visits")
	if err := visits.Increment(ctx, "home", 1); err != nil {
		return err
	}
	value, err := visits.Get(ctx, "home")
	if err != nil {
		return err
	}
	fmt.Println("visits:", value.GetCount().GetInt())
	return nil
}

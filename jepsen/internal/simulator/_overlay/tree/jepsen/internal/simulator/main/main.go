// Command main is the simulator.
package main

import (
	"os"

	"github.com/watershed-db/watershed/jepsen/internal/simulator/bind"
)

func main() { os.Exit(bind.Guest.Main(os.Args[1:])) }

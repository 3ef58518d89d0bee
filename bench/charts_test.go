package main

import (
	"os"
	"testing"
)

func TestTheChartsShowTheTablesOfTheResults(t *testing.T) {
	page, err := os.ReadFile("RESULTS.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, spec := range charts {
		want, err := spec.Draw(string(page))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(name); err != nil || string(got) != want {
			t.Errorf("%s is out of date (%v): run `go run ./bench charts`", name, err)
		}
	}
}

package bounded

import (
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const ordersJob = `
name: orders
sources:
  - topic: rides
    format: json
    time: {field: ts, unit: ms}
    where: "decimal(amount, 2) != 0.1"
    key: {rate: "decimal(rate, 2)"}
    aggregates:
      n: count()
      net: sum(decimal(amount, 2))
      mean: avg(decimal(amount, 2))
      most: max(decimal(amount, 2) * 1.19)
derive:
  tax: round(net * rate, 2)
  each: net / n
window: {global: true}
`

func TestDecimalsAreExactFromTheRecordToTheRow(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	// Each key is written in several ways. The last two are one float.
	rates := [][]string{{"0.1", "0.10", `"0.100"`}, {"2", "2.0"}, {`"90071992547409931.25"`}, {`"90071992547409931.26"`}}
	files, amounts := make([][][]byte, 3), make(map[int][]*big.Rat)
	for i := range 3000 {
		key, amount := random.IntN(len(rates)), big.NewRat(random.Int64N(4000)-1000, 100)
		written := amount.FloatString(2)
		if random.IntN(20) == 0 { // a few of these run over 64 bits
			amount = big.NewRat(random.Int64(), 100)
			written = `"` + amount.FloatString(2) + `"`
		}
		rate := rates[key][random.IntN(len(rates[key]))]
		files[i%3] = append(files[i%3], fmt.Appendf(nil, `{"ts":%d,"rate":%s,"amount":%s}`, 1442018952942+i, rate, written))
		if written != "0.10" {
			amounts[key] = append(amounts[key], amount)
		}
	}
	files[0] = append(files[0], []byte(`{"ts":1442018956000,"rate":2,"amount":1e17}`), []byte(`{"ts":1442018956000,"rate":2,"amount":"n/a"}`))

	var want []string
	for _, key := range slices.Sorted(maps.Keys(amounts)) {
		rate, _ := new(big.Rat).SetString(strings.Trim(rates[key][0], `"`))
		n, net := int64(len(amounts[key])), new(big.Rat)
		for _, a := range amounts[key] {
			net.Add(net, a)
		}
		mean := new(big.Rat).Quo(net, big.NewRat(n, 1)).FloatString(8)
		most := new(big.Rat).Mul(slices.MaxFunc(amounts[key], (*big.Rat).Cmp), big.NewRat(119, 100))
		want = append(want, fmt.Sprintf(`"key":{"rate":%s},"n":%d,"net":%s,"mean":%s,"most":%s,"tax":%s,"each":%s,`,
			rate.FloatString(2), n, net.FloatString(2), mean, most.FloatString(4), new(big.Rat).Mul(net, rate).FloatString(2), mean))
	}

	cfg := config(t, files...)
	cfg.Job = parse(t, ordersJob)
	for _, cfg.FlushRecords = range []int{0, 1, 7, 100} {
		out, stats := resultOf(t, cfg)
		if got := strings.Split(strings.TrimSpace(out), "\n"); !slices.EqualFunc(got, want, strings.Contains) || stats.Invalid != 2 {
			t.Fatalf("batches of %d: %d invalid, and the rows\n%s\nwant\n%s", cfg.FlushRecords, stats.Invalid, out, strings.Join(want, "\n"))
		}
	}
}

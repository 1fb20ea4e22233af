// Command join joins orders with customers, and sums the revenue of each country. Both tables are
// CSV files, and may be larger than the cluster's memory. Every peer must see them at the same path.
//
//	go run ./sdk/examples/join -generate 4000000 DIR    # write that many orders, and customers
//	go run ./sdk/examples/join DIR
//	go run ./sdk/examples/join -plain DIR               # the same with goroutines, to compare
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"maps"
	"slices"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/p2p"
)

// The stages of the job.
var (
	ReadOrders    = raygo.Func2(readOrders)
	ReadCustomers = raygo.Func2(readCustomers)
	Join          = raygo.Func2(join)
	Merge         = raygo.Func1(merge)
)

// Revenue is the sum of the orders of each country, in cents.
type Revenue map[string]int64

func revenue(ctx context.Context, orderFiles, customerFiles []string, n int) (Revenue, error) {
	orders := raygo.Shuffle(ctx, ReadOrders, orderFiles, n)
	customers := raygo.Shuffle(ctx, ReadCustomers, customerFiles, n)
	sums := make([]raygo.Ref[Revenue], n)
	for i := range n {
		sums[i] = Join.RemoteArgs(ctx, orders[i], customers[i])
	}
	return raygo.Get(ctx, raygo.Reduce(ctx, Merge, sums))
}

func readOrders(_ context.Context, path string, n int) ([][]Order, error) {
	rows, err := readCSV(path, parseOrder)
	if err != nil {
		return nil, err
	}
	return raygo.SplitByKey(rows, n, func(o Order) int64 { return o.Customer })
}

func readCustomers(_ context.Context, path string, n int) ([][]Customer, error) {
	rows, err := readCSV(path, parseCustomer)
	if err != nil {
		return nil, err
	}
	return raygo.SplitByKey(rows, n, func(c Customer) int64 { return c.ID })
}

// join gets one partition: some customers and all their orders, in one piece from each file.
func join(_ context.Context, orders [][]Order, customers [][]Customer) (Revenue, error) {
	countries, sums := countriesOf(customers), Revenue{}
	for _, piece := range orders {
		for _, order := range piece {
			sums.add(order, countries)
		}
	}
	return sums, nil
}

// countriesOf maps the ID of each customer to the customer's country.
func countriesOf(customers [][]Customer) map[int64]string {
	countries := map[int64]string{}
	for _, piece := range customers {
		for _, c := range piece {
			countries[c.ID] = c.Country
		}
	}
	return countries
}

// add counts an order if its customer is known, as an inner join does.
func (r Revenue) add(order Order, countries map[int64]string) {
	if country, ok := countries[order.Customer]; ok {
		r[country] += order.Cents
	}
}

func merge(_ context.Context, parts []Revenue) (Revenue, error) {
	sums := Revenue{}
	for _, part := range parts {
		for country, cents := range part {
			sums[country] += cents
		}
	}
	return sums, nil
}

func main() {
	raygo.ServeIfWorker()
	rows := flag.Int("generate", 0, "only write sample files with this many orders")
	partitions := flag.Int("partitions", 16, "number of partitions; each must fit in a worker's memory")
	plain := flag.Bool("plain", false, "use goroutines, and not raygo")
	flag.Parse()
	if flag.NArg() != 1 || *partitions < 1 {
		log.Fatal("usage: join [-generate ORDERS | -plain | -partitions N] DIR")
	}
	orderFiles, customerFiles, err := findTables(flag.Arg(0))
	switch {
	case *rows > 0:
		err = generate(flag.Arg(0), *rows)
	case err != nil:
	case *plain:
		err = report(plainRevenue(context.Background(), orderFiles, customerFiles))
	default:
		raygo.Main(func(ctx context.Context) error {
			return report(revenue(ctx, orderFiles, customerFiles, *partitions))
		}, p2p.Embedded(p2p.Config{}))
	}
	if err != nil {
		log.Fatal(err)
	}
}

func report(sums Revenue, err error) error {
	for _, country := range slices.Sorted(maps.Keys(sums)) {
		fmt.Printf("%-8s %d\n", country, sums[country])
	}
	return err
}

package main

import (
	"context"
	"runtime"

	"golang.org/x/sync/errgroup"
)

// plainRevenue is the same job on one machine. It needs no shuffle: all goroutines share one table
// of customers, and orders are summed as they are read.
func plainRevenue(ctx context.Context, orderFiles, customerFiles []string) (Revenue, error) {
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	customers := make([][]Customer, len(customerFiles))
	for i, path := range customerFiles {
		group.Go(func() (err error) {
			customers[i], err = readCSV(path, parseCustomer)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	countries, sums := countriesOf(customers), make([]Revenue, len(orderFiles))
	for i, path := range orderFiles {
		sums[i] = Revenue{}
		group.Go(func() error {
			return scanCSV(path, parseOrder, func(order Order) { sums[i].add(order, countries) })
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return merge(ctx, sums)
}

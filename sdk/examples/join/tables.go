package main

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"unique"
)

// Order has what the job needs of a row of orders-*.csv: id, customer, date, cents.
type Order struct{ Customer, Cents int64 }

// Customer has what the job needs of a row of customers-*.csv: id, name, email, country.
type Customer struct {
	ID      int64
	Country string
}

const columns = 4

func parseOrder(fields []string) (Order, error) {
	customer, err := strconv.ParseInt(fields[1], 10, 64)
	if err != nil {
		return Order{}, err
	}
	cents, err := strconv.ParseInt(fields[3], 10, 64)
	return Order{customer, cents}, err
}

func parseCustomer(fields []string) (Customer, error) {
	id, err := strconv.ParseInt(fields[0], 10, 64)
	return Customer{id, unique.Make(fields[3]).Value()}, err // The field itself would keep its whole line alive.
}

// findTables returns absolute paths, because workers on other machines have another working directory.
func findTables(dir string) (orderFiles, customerFiles []string, err error) {
	dir, err = filepath.Abs(dir)
	orderFiles, _ = filepath.Glob(filepath.Join(dir, "orders-*.csv"))
	customerFiles, _ = filepath.Glob(filepath.Join(dir, "customers-*.csv"))
	if err == nil && (len(orderFiles) == 0 || len(customerFiles) == 0) {
		err = fmt.Errorf("%s needs orders-*.csv and customers-*.csv: write them with -generate 4000000", dir)
	}
	return orderFiles, customerFiles, err
}

func readCSV[T any](path string, parse func([]string) (T, error)) (rows []T, err error) {
	err = scanCSV(path, parse, func(row T) { rows = append(rows, row) })
	return rows, err
}

// scanCSV passes each row of a file without a header to use.
func scanCSV[T any](path string, parse func([]string) (T, error), use func(T)) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	reader := csv.NewReader(bufio.NewReaderSize(f, 64<<10))
	reader.FieldsPerRecord, reader.ReuseRecord = columns, true
	for {
		fields, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		row, err := parse(fields)
		if err != nil {
			line, _ := reader.FieldPos(0)
			return fmt.Errorf("%s:%d: %w", path, line, err)
		}
		use(row)
	}
}

// generate writes sample tables, with one customer for ten orders.
func generate(dir string, orders int) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	countries := []string{"Brazil", "Canada", "France", "India", "Japan", "Kenya"}
	random, customers := rand.New(rand.NewPCG(1, 2)), orders/10+1
	err := writeTable(filepath.Join(dir, "customers"), customers, func(w io.Writer, id int) {
		fmt.Fprintf(w, "%d,Customer %d,c%d@example.com,%s\n", id, id, id, countries[random.IntN(len(countries))])
	})
	if err != nil {
		return err
	}
	return writeTable(filepath.Join(dir, "orders"), orders, func(w io.Writer, id int) {
		fmt.Fprintf(w, "%d,%d,2025-%02d-%02d,%d\n", id, random.IntN(customers), id%12+1, id%28+1, random.IntN(50_000))
	})
}

// writeTable overwrites no file.
func writeTable(prefix string, rows int, writeRow func(w io.Writer, id int)) error {
	const rowsPerFile = 250_000
	for first := 0; first < rows; first += rowsPerFile {
		path := fmt.Sprintf("%s-%04d.csv", prefix, first/rowsPerFile)
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		w := bufio.NewWriter(f)
		for id := first; id < min(first+rowsPerFile, rows); id++ {
			writeRow(w, id)
		}
		if err := errors.Join(w.Flush(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

package govalue

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"net/netip"
	"reflect"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// standardTypes can be in an interface without being registered.
var standardTypes = []any{
	time.Time{}, time.Duration(0), time.Month(0), time.Weekday(0), big.Int{}, big.Float{}, big.Rat{},
	json.Number(""), json.RawMessage{}, net.IP{}, netip.Addr{}, fs.FileMode(0), fs.PathError{}, syscall.Errno(0),
	strconv.NumError{},
}

// standardCodec returns the codec of a type of the standard library whose own methods do not keep it whole.
func standardCodec(t reflect.Type) *codec {
	switch t {
	case reflect.TypeFor[*time.Location]():
		return newCodec(
			func(zone *time.Location) (time.Time, error) { return time.Unix(0, 0).In(zone), nil },
			func(t time.Time) (*time.Location, error) { return t.Location(), nil })
	case reflect.TypeFor[syscall.Errno]():
		return newCodec(encodeErrno, decodeErrno)
	case reflect.TypeFor[*regexp.Regexp]():
		return newCodec(encodeRegexp, decodeRegexp)
	}
	return nil
}

type sentRegexp struct {
	Source         string
	Longest, POSIX bool
}

// encodeRegexp finds out how an expression was compiled, which it does not tell, by compiling it again.
func encodeRegexp(re *regexp.Regexp) (sentRegexp, error) {
	source := re.String()
	for _, sent := range []sentRegexp{{source, false, false}, {source, true, false}} {
		if again, err := decodeRegexp(sent); err == nil && reflect.DeepEqual(again, re) {
			return sent, nil
		}
	}
	return sentRegexp{Source: source, POSIX: true}, nil
}

func decodeRegexp(sent sentRegexp) (*regexp.Regexp, error) {
	if sent.POSIX {
		return regexp.CompilePOSIX(sent.Source)
	}
	re, err := regexp.Compile(sent.Source)
	if err == nil && sent.Longest {
		re.Longest()
	}
	return re, err
}

// encodeErrno sends the name of a system's error, since Linux and macOS give it different numbers.
func encodeErrno(number syscall.Errno) (string, error) {
	if name := unix.ErrnoName(number); name != "" {
		return name, nil
	}
	return strconv.Itoa(int(number)), nil
}

func decodeErrno(name string) (syscall.Errno, error) {
	if number, err := strconv.Atoi(name); err == nil {
		return syscall.Errno(number), nil
	}
	for number := range syscall.Errno(256) {
		if unix.ErrnoName(number) == name {
			return number, nil
		}
	}
	return 0, fmt.Errorf("the value holds the error %s, which this system does not have", name)
}

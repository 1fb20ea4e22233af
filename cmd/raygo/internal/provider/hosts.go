package provider

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Bounds of a list of hosts.
const (
	maxHosts    = 4096
	maxHostFile = 1 << 20
)

var (
	errTooManyHosts = fmt.Errorf("there are more than %d hosts", maxHosts)

	// hostRange matches a list of numbers and ranges in brackets, such as [01-03,07].
	hostRange = regexp.MustCompile(`\[([0-9, -]+)\]`)
	// ipv6 matches an IPv6 address in brackets, which is the only other use of brackets in a host.
	ipv6 = regexp.MustCompile(`\[[^\[\]]*:[^\[\]]*:[^\[\]]*\]`)
)

// Hosts parses lists of hosts, and returns all hosts in order. Hosts are separated by commas or
// line ends, may have ranges such as node[01-03,07], and may be followed by a comment after #. A
// list that is @FILE, or begins with / or ./, names a file to read.
func Hosts(lists []string) (all []string, err error) {
	for _, list := range lists {
		path, isFile := strings.CutPrefix(list, "@")
		if isFile || strings.HasPrefix(list, "/") || strings.HasPrefix(list, "./") {
			if list, err = readText(path); err != nil {
				return nil, err
			}
		}
		hosts, err := hostsOnLines(list)
		if err != nil {
			return nil, err
		}
		if len(hosts) == 0 {
			return nil, fmt.Errorf("%q names no host", path)
		}
		if all, err = addHosts(all, hosts); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// addHosts appends hosts to all. It fails if one is there already, or if there would be too many.
func addHosts(all, hosts []string) ([]string, error) {
	if len(all)+len(hosts) > maxHosts {
		return nil, errTooManyHosts
	}
	for _, host := range hosts {
		if slices.Contains(all, host) {
			return nil, fmt.Errorf("%s is named twice", host)
		}
		all = append(all, host)
	}
	return all, nil
}

// readText reads a file in UTF-8, or in UTF-16 as PowerShell writes it.
func readText(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxHostFile+1))
	if len(b) > maxHostFile {
		return "", fmt.Errorf("%s has more than %d bytes", path, maxHostFile)
	}
	if err != nil || !bytes.HasPrefix(b, []byte{0xff, 0xfe}) {
		return string(b), err
	}
	units := make([]uint16, len(b)/2)
	_, err = binary.Decode(b, binary.LittleEndian, units)
	return string(utf16.Decode(units)), err
}

// hostsOnLines returns the hosts that a text names, with their ranges expanded.
func hostsOnLines(text string) (all []string, err error) {
	seen := map[string]bool{"": true} // the node files of batch systems repeat a line for each CPU
	text = strings.NewReplacer("\ufeff", "", "\r", "\n").Replace(text)
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSuffix(strings.TrimSpace(line), ",")
		if seen[line] {
			continue
		}
		seen[line] = true
		for _, pattern := range splitAtCommas(line) {
			if all, err = expand(all, strings.Trim(strings.TrimSpace(pattern), `"`)); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// splitAtCommas splits a line at the commas that are not in brackets.
func splitAtCommas(line string) (parts []string) {
	start, inside := 0, false
	for i, r := range line {
		switch {
		case r == '[' || r == ']':
			inside = r == '['
		case r == ',' && !inside:
			parts, start = append(parts, line[start:i]), i+1
		}
	}
	return append(parts, line[start:])
}

// expand appends to all the hosts that a pattern with ranges stands for. Numbers are padded with
// zeros to the width of the first number of their range.
func expand(all []string, pattern string) (_ []string, err error) {
	if len(all) >= maxHosts {
		return nil, errTooManyHosts
	}
	at := hostRange.FindStringSubmatchIndex(pattern)
	if at == nil {
		return append(all, pattern), checkHost(pattern)
	}
	for span := range strings.SplitSeq(pattern[at[2]:at[3]], ",") {
		from, to, isSpan := strings.Cut(strings.TrimSpace(span), "-")
		if !isSpan {
			to = from
		}
		first, errFirst := strconv.ParseUint(from, 10, 32)
		last, errLast := strconv.ParseUint(to, 10, 32)
		if errFirst != nil || errLast != nil || last < first {
			return nil, fmt.Errorf("%q has a range that is not like [01-04,07]", pattern)
		}
		for n := first; n <= last; n++ {
			all, err = expand(all, fmt.Sprintf("%s%0*d%s", pattern[:at[0]], len(from), n, pattern[at[1]:]))
			if err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// checkHost refuses text that cannot be one host, or that ssh would take for an option.
func checkHost(host string) error {
	odd := func(r rune) bool { return !unicode.IsPrint(r) || strings.ContainsRune(" []{};", r) }
	if host == "" || host[0] == '-' || strings.ContainsFunc(ipv6.ReplaceAllString(host, ""), odd) {
		return fmt.Errorf("%q is not a host; separate hosts by commas or lines, write ranges as node[01-04], "+
			"and put options into ~/.ssh/config", host)
	}
	return nil
}

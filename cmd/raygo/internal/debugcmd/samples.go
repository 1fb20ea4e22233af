package debugcmd

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"github.com/raygo/raygo/internal/ipc"
)

// topShown is how many functions of a profile are printed.
const topShown = 20

// parseProfile reads a worker's profile. Its samples have two values: a count, and nanoseconds.
func parseProfile(p *ipc.Profile) (*profile.Profile, error) {
	if p.Error != "" {
		return nil, errors.New(p.Error)
	}
	if len(p.Pprof) == 0 {
		return parseFolded(p.Folded, int64(time.Second)/int64(max(p.Rate, 1)))
	}
	parsed, err := profile.ParseData(p.Pprof)
	if err == nil && (len(parsed.SampleType) != 2 || parsed.PeriodType == nil) {
		return nil, errors.New("it sent a profile that is not of the CPU")
	}
	return parsed, err
}

var foldedFrame = regexp.MustCompile(`^(.*?) \((.*?)(?::(\d+))?\)$`)

// parseFolded reads ipc.Profile.Folded. Each sample stands for period nanoseconds.
func parseFolded(text string, period int64) (*profile.Profile, error) {
	cpu := &profile.ValueType{Type: "cpu", Unit: "nanoseconds"}
	p := &profile.Profile{
		SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}, cpu}, PeriodType: cpu, Period: period,
	}
	for line := range strings.Lines(text) {
		space := strings.LastIndexByte(line, ' ')
		count, err := strconv.ParseInt(strings.TrimSpace(line[space+1:]), 10, 32)
		if err != nil || space < 0 {
			return nil, fmt.Errorf("the sampler wrote a line without a count: %.80q", line)
		}
		if space == 0 { // a thread without Python frames
			continue
		}
		sample := &profile.Sample{Value: []int64{count, count * period}}
		for _, frame := range slices.Backward(strings.Split(line[:space], ";")) {
			sample.Location = append(sample.Location, addFrame(p, frame))
		}
		p.Sample = append(p.Sample, sample)
	}
	return p.Compact(), nil // which joins equal frames
}

func addFrame(p *profile.Profile, frame string) *profile.Location {
	id := uint64(len(p.Location) + 1)
	line := profile.Line{Function: &profile.Function{ID: id, Name: frame}}
	if parts := foldedFrame.FindStringSubmatch(frame); parts != nil {
		line.Function.Name, line.Function.Filename = parts[1], parts[2]
		line.Line, _ = strconv.ParseInt(parts[3], 10, 64) // 0 if the frame has no line
	}
	location := &profile.Location{ID: id, Line: []profile.Line{line}}
	p.Function, p.Location = append(p.Function, line.Function), append(p.Location, location)
	return location
}

// functionTime is the CPU time of a function, without and with the functions that it calls.
type functionTime struct {
	Name  string  `json:"name"`
	File  string  `json:"file"`
	Self  float64 `json:"self_seconds"`
	Total float64 `json:"total_seconds"`
}

// raygoFrame matches the name or the file of a function of raygo's SDKs.
var raygoFrame = regexp.MustCompile(`^github\.com/raygo/raygo/sdk\.|/raygo/_|^<frozen runpy>|^<string>`)

// topFunctions returns the functions that used the most CPU, and the seconds of the whole profile. It leaves out
// raygo's own functions if they only call others, since they are in every stack.
func topFunctions(p *profile.Profile) (top []functionTime, seconds float64) {
	self, total := map[*profile.Function]float64{}, map[*profile.Function]float64{}
	for _, sample := range p.Sample {
		took := time.Duration(sample.Value[1]).Seconds()
		seconds += took
		seen := map[*profile.Function]bool{} // so that recursion counts once
		for _, location := range sample.Location {
			for _, line := range location.Line {
				if len(seen) == 0 {
					self[line.Function] += took
				}
				seen[line.Function] = true
			}
		}
		for f := range seen {
			total[f] += took
		}
	}
	for f := range total {
		if self[f] > 0 || !raygoFrame.MatchString(f.Name) && !raygoFrame.MatchString(f.Filename) {
			top = append(top, functionTime{Name: f.Name, File: f.Filename, Self: self[f], Total: total[f]})
		}
	}
	// The sum ranks a hot function first, and its callers above functions that hardly matter.
	slices.SortFunc(top, func(a, b functionTime) int {
		return cmp.Or(cmp.Compare(10*b.Self+b.Total, 10*a.Self+a.Total), cmp.Compare(a.Name, b.Name))
	})
	return top[:min(len(top), topShown)], seconds
}

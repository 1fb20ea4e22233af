package msg

import (
	"maps"
	"strconv"
	"strings"
	"unicode"

	"github.com/raygo/raygo/internal/model"
)

// Family is the key under which peers keep what they learn about the tasks of a class, such as run times and
// failures. name is what the tasks are shown as. One wrapper may run unlike work under several names, and
// unlike functions may have one name, so both count.
func Family(name string, o *model.Options) string { return WithoutNumbers(name) + "\x00" + o.Origin }

// WithoutNumbers drops the numbers and hashes from a task's name, so that "load-17" learns from "load-16".
func WithoutNumbers(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for i, word := range words {
		if strings.Trim(word, "0123456789abcdef") == "" && strings.ContainsFunc(word, unicode.IsDigit) {
			words[i] = ""
		}
	}
	return strings.Join(words, " ")
}

// LimitVariable carries Options.MaxConcurrent in a job's log. The log's format has no field for it, and
// followers of 0.4.0 must be able to read the log.
const LimitVariable = "RAYGO_MAX_CONCURRENT"

// ForLog returns options as they are to be written to a job's log.
func ForLog(o model.Options) model.Options {
	if o.MaxConcurrent > 0 {
		env := map[string]string{LimitVariable: strconv.Itoa(o.MaxConcurrent) + " " + o.LimitOf}
		maps.Copy(env, o.Env)
		o.Env, o.MaxConcurrent, o.LimitOf = env, 0, ""
	}
	return o
}

// FromLog undoes ForLog.
func FromLog(o model.Options) model.Options {
	number, function, _ := strings.Cut(o.Env[LimitVariable], " ")
	if limit, err := strconv.Atoi(number); err == nil && limit > 0 {
		o.Env, o.MaxConcurrent, o.LimitOf = maps.Clone(o.Env), limit, function
		delete(o.Env, LimitVariable)
	}
	return o
}

// IsLimited reports whether options that come from a job's log have a MaxConcurrent.
func IsLimited(logged *model.Options) bool { return logged.Env[LimitVariable] != "" }

// IsScript reports whether a class is that of a submitted program.
func IsScript(o *model.Options) bool { return o.Name == scriptName }

// scriptName is the name of the class that runs a submitted program. It must equal ipc.ScriptName.
const scriptName = "raygo.script"

// Movable reports whether a task can start again elsewhere when its peer is out of reach. Others stay where
// they are until that peer is back or declared dead.
func Movable(o *model.Options) bool {
	pinned := o.Strategy.Kind == model.StrategyAffinity && !o.Strategy.Soft
	return o.Plain() && o.MaxRetries != 0 && !pinned && o.Name != scriptName
}

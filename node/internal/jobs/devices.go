package jobs

import (
	"encoding/json"
	"maps"
	"os"
	"strings"

	"github.com/raygo/raygo/internal/devices"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// NoteDevices turns the lists of devices among a class's variables into the choice that the core obeys. Only those
// count of which the class, or the placement group that it creates, reserves some.
func NoteDevices(o *model.Options) {
	createsGroup := o.Request != nil && o.Request.Group != nil
	if len(o.Env) == 0 || o.GPU == 0 && len(o.Custom) == 0 && !createsGroup {
		return
	}
	vars := variablesOfClass(o)
	lists := chosenBy(vars)
	if createsGroup {
		clear(o.Env) // no worker needs them
	} else {
		amounts := (&model.Bundle{GPU: o.GPU, Custom: o.Custom}).Amounts()
		maps.DeleteFunc(lists, func(resource string, _ []string) bool { return amounts[resource] == 0 })
	}
	delete(o.Env, msg.DevicesVariable) // Env may be a copy of a worker's variables
	delete(o.Env, devices.AsGivenVariable)
	if len(lists) > 0 {
		o.Env[msg.DevicesVariable] = string(msg.ChoiceOf(lists))
	}
	// Frameworks that deal out GPUs by themselves give each worker a list, and reserve either all of it or a token
	// fraction. Such a worker counts from the beginning of its own list.
	if n := len(lists[model.GPU]); n > 0 && o.GPU > 0 && (o.GPU < model.Unit || o.GPU == model.Quantity(n)*model.Unit) {
		o.Env[devices.AsGivenVariable] = "1"
	}
}

// variablesOfClass returns the variables that a class sets, with the env_vars of a Python class.
func variablesOfClass(o *model.Options) map[string]string {
	var python struct {
		Vars map[string]string `json:"env_vars"`
	}
	_ = json.Unmarshal([]byte(o.Env[ipc.PythonVariable]), &python) // Go has none, and a worker reports a malformed one
	vars := maps.Clone(o.Env)
	maps.Copy(vars, python.Vars)
	return vars
}

func chosenBy(vars map[string]string) map[string][]string {
	lists := map[string][]string{}
	for _, kind := range devices.All {
		if ids := kind.Chosen(vars); ids != nil {
			lists[kind.Resource] = ids
		}
	}
	return lists
}

// driversDevices is what the environment of the job's driver chooses at this peer. A variable that the peer has too
// has chosen the peer's devices already, and those of a task that has begun a job name what that task holds.
func (j *Job) driversDevices() msg.DeviceChoice {
	vars := map[string]string{}
	for _, variable := range j.Env {
		if name, value, _ := strings.Cut(variable, "="); value != os.Getenv(name) {
			vars[name] = value
		}
	}
	if j.Guest || vars[ipc.JobSocketVariable] != "" {
		return ""
	}
	return msg.ChoiceOf(chosenBy(vars))
}

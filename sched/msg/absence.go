package msg

import (
	raygo "github.com/raygo/raygo"
)

// scriptName is the name of the class that runs a submitted program. It must equal ipc.ScriptName.
const scriptName = "raygo.script"

// Movable reports whether a task can start again elsewhere when its peer is out of reach. Others stay where
// they are until that peer is back or given up.
func Movable(o *raygo.Options) bool {
	pinned := o.Strategy.Kind == raygo.StrategyAffinity && !o.Strategy.Soft
	return o.Plain() && o.MaxRetries != 0 && !pinned && o.Name != scriptName
}

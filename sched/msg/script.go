package msg

import raygo "github.com/raygo/raygo"

// IsScript reports whether a class is that of a submitted program.
func IsScript(o *raygo.Options) bool { return o.Name == scriptName }

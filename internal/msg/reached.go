package msg

// Bound names a limit at which the core fails nothing, but holds work back or places it less well.
type Bound uint8

// The bounds. Bounds is their number.
const (
	BoundBlockedParents Bound = iota
	BoundFootprints
	BoundGraphSurvey
	BoundLinkRates
	BoundRetryPeers
	BoundTransfers
	BoundPrivate
	BoundRoutes
	BoundSamples
	Bounds
)

// String returns the bound's label in metrics.
func (b Bound) String() string {
	return [Bounds]string{
		"blocked_parents", "memory_footprints", "graph_survey", "link_rates", "retry_peers", "transfers",
		"private_calls", "routes", "history_samples",
	}[b]
}

package ipc

// QueryPresence is answered by a []NodeRow for the peers in Filters, also those that lists no longer have.
// The rows have only what the asked peer holds of their states.
const QueryPresence = "presence"

package ipc

// QueryPresence asks what one peer believes of the peers in Filters, even of those that lists no
// longer show. The answer is a []NodeRow in which only the fields about their states are set.
const QueryPresence = "presence"

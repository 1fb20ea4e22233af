package ipc

// QueryIdentities asks for the values of JobRow.BelongsTo that stand for the asker's user. The answer is a []string.
const QueryIdentities = "identities"

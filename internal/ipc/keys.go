package ipc

// QueryKeys is the operation of a Query with a KeyRequest. Its answer is a KeyAnswer. The keys are those of the
// user of the process's job, and outlive that job. It fails with CodeNotKnownYet if the cluster's registry stays
// out of reach, and a change may then have been made or not. Since 0.4.0 a command may ask too, as the peer's user.
const QueryKeys = "keys"

// The operations of a KeyRequest.
const (
	KeyGet          = "get"
	KeyHas          = "has"
	KeyPut          = "put"
	KeyAdd          = "add" // puts unless the key has a value
	KeyDelete       = "delete"
	KeyDeletePrefix = "delete-prefix"
	KeyList         = "list" // by prefix
)

// KeyRequest reads or changes a user's values.
type KeyRequest struct {
	Op        string `cbor:"1,keyasint"`
	Namespace string `cbor:"2,keyasint,omitempty"`
	Key       string `cbor:"3,keyasint,omitempty"`
	Value     []byte `cbor:"4,keyasint,omitempty"`
}

// KeyAnswer answers a KeyRequest.
type KeyAnswer struct {
	// Count is the number of keys that matched, before the request changed anything.
	Count int      `cbor:"1,keyasint"`
	Value []byte   `cbor:"2,keyasint,omitempty"`
	Keys  []string `cbor:"3,keyasint,omitempty"`
}

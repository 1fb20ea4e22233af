package wire

import "github.com/raygo/raygo/internal/model"

// OpSurvey has a SurveyAsk as its Body. Each part of its answer is a SurveyAnswer, and the first is sent at
// once. It goes only to peers whose links can go idle.
const OpSurvey Op = 21

// SurveyAsk is a question to many peers that travels along a tree.
type SurveyAsk struct {
	// Op and Body are the question, as in an Ask.
	Op   Op     `cbor:"1,keyasint"`
	Body []byte `cbor:"2,keyasint,omitempty"`
	// Tree lists the receiver first. Each peer in it is followed by all those below it.
	Tree []Branch `cbor:"3,keyasint"`
}

// Branch is a peer's place in the tree of a survey.
type Branch struct {
	Peer string `cbor:"1,keyasint"`
	// Below is how many peers the question reaches through this one.
	Below uint32 `cbor:"2,keyasint,omitempty"`
	// Asked is false for a peer that only passes the question on.
	Asked bool `cbor:"3,keyasint,omitempty"`
}

// SurveyAnswer has the replies that have reached a peer since it sent the part before.
type SurveyAnswer struct {
	Replies []Reply `cbor:"1,keyasint,omitempty"`
}

// Reply is what one peer answers to a survey: a body, a failure, or Directly.
type Reply struct {
	Peer    string         `cbor:"1,keyasint"`
	Body    []byte         `cbor:"2,keyasint,omitempty"`
	Failure *model.Failure `cbor:"3,keyasint,omitempty"`
	// Directly says that the peer must be asked without others in between. Its answer is long, or depends
	// on who asks.
	Directly bool `cbor:"4,keyasint,omitempty"`
}

// OpCallBack has a CallBackAsk as its Body, and an empty answer. Only members that let their links go idle get it.
const OpCallBack Op = 22

// CallBackAsk asks a client to dial a peer. The peer sends it to a neighbour of the client, which passes it on.
type CallBackAsk struct {
	Client string `cbor:"1,keyasint"`
	Peer   string `cbor:"2,keyasint"`
}

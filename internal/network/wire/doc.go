// Package wire encodes the messages that peers exchange on their task and control streams.
//
// A frame of these streams is a two-byte header, the version and the kind, and a body. Bodies are core-deterministic
// CBOR with integer keys, except for Gossip, whose body is the gossip package's own, and Part. Peers link only if
// they have the same Version, so a release that changes the messages, or their meaning, must increment it. A kind or
// a key that a peer does not know is skipped. Some of these types are also stored, such as JobInfo in a job's log:
// never give one of their keys a new meaning.
//
// A frame has at most MaxFrame bytes. Batches that are longer are sent as several messages of their kind. A single
// message that is longer is split into frames of the kind Part, one after the other on the same stream, up to
// MaxMessage. A message that lists the arguments of a task may have MaxLongMessage bytes.
package wire

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/fxamacker/cbor/v2"
)

// Version is the version of all that peers say to each other. Releases 0.1.0 to 0.7.0 have version 3.
const Version = 4

// Limits of frames and of what is put together from them.
const (
	MaxFrame   = 4 << 20
	MaxMessage = 20 << 20
	maxBatch   = MaxFrame - 64<<10 // bodies of batches
	headSize   = 2

	// MaxLongMessage is above what the small values of one job can add up to in one call.
	MaxLongMessage = min(2<<30, math.MaxInt/2) // on a 32-bit machine, a sum of sizes must still fit

	maxElements = 1 << 20 // of a list
)

// ErrFrame is wrapped by errors about malformed frames.
var ErrFrame = errors.New("bad frame")

// ErrTooLarge is wrapped when a message is above its limit.
var ErrTooLarge = errors.New("message too large")

// Kind says what a frame holds.
type Kind uint8

// The kinds. Messages of cores come first, in the order in which they were added.
const (
	KindJobOpen Kind = iota + 1
	KindJobOver
	KindClassOf
	KindCall
	KindBid
	KindAssign
	KindFree
	KindDone
	KindYielded
	KindStopTask
	KindRecallTasks
	KindCreditTask
	KindProcJoined
	KindProcLeft
	KindHolds
	KindDrops
	KindNamedAs
	KindFreeObjects
	KindCopyObject
	KindLeaving
	KindRollCall
	KindPresent
	KindOwns
	KindReplica
	KindNumbered
	KindCommitted
	KindAwaits
	KindInventory
	KindRejoin
	KindSubmit
	KindPut
	KindWant
	KindBorrow
	KindRelease
	KindCancel
	KindStreamOpen
	KindStreamTaken
	KindStreamClose
	KindFetchLost
	KindReplicate
	KindNotify
	KindStreamState
	KindCancelled
	KindLimits
	KindSave
	KindSaved
	KindGoodbye
	KindSurvey
	KindRoom
	KindReserve
	KindReserved
	KindUnreserve
	KindFetched
	KindClassesReleased
	KindRegistry
	KindVouch // no longer sent
	KindBring
	KindScriptRuns
	KindProceed

	KindPart      Kind = 64 // a piece of a message that is too long for a frame
	KindLog       Kind = 65 // Log
	KindReadsLogs Kind = 66 // ReadsLogs
	KindPauseLogs Kind = 67 // PauseLogs
	KindMemo      Kind = 68 // Memo
	KindGossip    Kind = 96 // the gossip package's bytes
	KindAsk       Kind = 97 // Ask
	KindAnswer    Kind = 98 // Answer
)

// The messages of cores go on here.
const (
	KindInquiry Kind = iota + 128
	KindTally
	KindRouteRequest
	KindRouteOrder
	KindRouteOpened
	KindRouteClass
	KindDirectCalls
	KindDirectAnswers
	KindOwnerless
)

// KindReferral is the kind of a msg.Referral.
const KindReferral = KindOwnerless + 1

var (
	enc = must(cbor.CoreDetEncOptions().UserBufferEncMode())
	// Text may have any bytes, as paths, arguments and variables do.
	dec = must(cbor.DecOptions{
		MaxArrayElements: maxElements, MaxMapPairs: 1 << 16, MaxNestedLevels: 16, UTF8: cbor.UTF8DecodeInvalid,
	}.DecMode())
)

func must[M any](m M, err error) M {
	if err != nil {
		panic(err)
	}
	return m
}

// limitOf is the most bytes of a message of a kind.
func limitOf(k Kind) int {
	if k == KindAssign || k == KindBring {
		return MaxLongMessage
	}
	return MaxMessage
}

// KindOf reads a frame's head. Frames of another version are refused: peers agree
// on one in the hello.
func KindOf(frame []byte) (Kind, []byte, error) {
	switch {
	case len(frame) < headSize || len(frame) > MaxFrame:
		return 0, nil, fmt.Errorf("%w: %d bytes", ErrFrame, len(frame))
	case frame[0] != Version:
		return 0, nil, fmt.Errorf("%w: version %d, this peer speaks %d", ErrFrame, frame[0], Version)
	}
	return Kind(frame[1]), frame[headSize:], nil
}

// frame is the encoding of body after a head.
func frame(k Kind, body any) ([]byte, error) {
	if b, ok := fastFrame(k, body); ok {
		return b, nil
	}
	b := bytes.NewBuffer(append(make([]byte, 0, 128), Version, byte(k)))
	if err := enc.MarshalToBuffer(body, b); err != nil {
		return nil, fmt.Errorf("encode %T: %w", body, err)
	}
	return b.Bytes(), nil
}

func decode(body []byte, into any) error {
	if err := dec.Unmarshal(body, into); err != nil {
		return fmt.Errorf("%w: decode %T: %w", ErrFrame, into, err)
	}
	return nil
}

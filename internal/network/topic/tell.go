package topic

import (
	"context"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
)

// publishWait bounds how long a full queue is waited for.
const publishWait = time.Second

// streamFirst and streamLast bound the pauses between looks for a stream to a listener.
const streamFirst, streamLast = 10 * time.Millisecond, 5 * time.Second

// tell publishes each new advert of this peer once. Whoever misses it gets it from a neighbour's gossip.
func (t *Topic) tell(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.kick:
		}
		err := t.awaitListener(ctx)
		if err == nil {
			t.mu.Lock()
			b := t.advert
			t.mu.Unlock()
			err = t.publish(ctx, adverts, b)
		}
		if err != nil && ctx.Err() == nil {
			t.cfg.Logger.Warn("tell the cluster what this peer is", "err", err)
		}
		beat.Sleep(ctx, t.cfg.Gap)
	}
}

// awaitListener returns once another peer listens to adverts. A peer that has just started has its advert
// before it has any connection, and would publish it to nobody.
func (t *Topic) awaitListener(ctx context.Context) error {
	topic := t.posts[adverts].topic
	joins, err := topic.EventHandler()
	if err != nil {
		return fmt.Errorf("wait for another peer: %w", err)
	}
	defer joins.Cancel()
	if _, err := joins.NextPeerEvent(ctx); err != nil { // Those that have joined already come first.
		return fmt.Errorf("wait for another peer: %w", err)
	}
	// The stream to that peer may open a moment later, which is no event.
	for pause := time.Duration(0); len(topic.ListPeers()) == 0; {
		pause = backoff.Next(pause, streamFirst, streamLast)
		if !beat.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	return nil
}

// publish hands a message to the pubsub.
func (t *Topic) publish(ctx context.Context, which int, b []byte) error {
	if t.pubsubCtx.Err() != nil {
		return ErrClosed
	}
	ctx, cancel := context.WithTimeout(ctx, publishWait)
	defer cancel()
	if err := t.posts[which].topic.Publish(ctx, b); err != nil {
		return fmt.Errorf("publish %d bytes: %w", len(b), err)
	}
	t.metrics.count(published)
	return nil
}

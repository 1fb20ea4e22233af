package topic

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/beat"
)

// Sizes of queues. Pubsub's own are 32 each, which one join of a large cluster
// overflows.
const (
	queueOut      = 256
	queueValidate = 256
	queueIn       = 1024
	// How long pubsub remembers message IDs. Its default of 2 min wastes memory: later replays are
	// caught by their sequence number.
	seenFor = 15 * time.Second
)

// ErrClosed is returned when publishing after Close.
var ErrClosed = errors.New("topic: closed")

// Topic sends and receives the cluster's broadcasts. It is safe for concurrent use.
type Topic struct {
	cfg     Config
	self    peer.ID
	metrics *metrics
	// authors limits the rate of each message's author, and neighbours that of each peer that
	// passes messages on.
	authors    *authors
	neighbours *authors
	kick       chan struct{} // signals a new advert

	// pubsubCtx ends with Close, and stops pubsub.
	pubsubCtx context.Context
	stop      context.CancelFunc
	posts     [2]stream // adverts, events

	mu     sync.Mutex // guards what is below
	advert []byte     // this peer's, as a post
}

// stream is one topic of the pubsub.
type stream struct {
	topic *pubsub.Topic
	sub   *pubsub.Subscription
}

// The topics.
const (
	adverts = iota
	events
)

// names are the topics' names, in the order of their constants.
func names(cluster string) [2]string {
	return [2]string{"/raygo/" + cluster + "/adverts/1", "/raygo/" + cluster + "/events/1"}
}

// New joins the topics of a cluster. The caller must call Run or Close.
func New(cfg Config) (*Topic, error) {
	if err := cfg.defaults(); err != nil {
		return nil, err
	}
	m, err := newMetrics(cfg.Registerer)
	if err != nil {
		return nil, err
	}
	t := &Topic{
		cfg: cfg, self: cfg.Host.ID(), metrics: m, kick: make(chan struct{}, 1),
		authors: newAuthors(authorBurst, authorRate), neighbours: newAuthors(neighbourBurst, neighbourRate),
	}
	t.pubsubCtx, t.stop = context.WithCancel(context.Background())
	if err := t.join(); err != nil {
		t.Close()
		return nil, fmt.Errorf("join the topics of cluster %s: %w", cfg.Cluster, err)
	}
	return t, nil
}

// join starts pubsub, and subscribes to both topics.
func (t *Topic) join() error {
	names := names(t.cfg.Cluster)
	ps, err := pubsub.NewGossipSub(t.pubsubCtx, t.cfg.Host, t.options(names)...)
	if err != nil {
		return err
	}
	for i, name := range names {
		if err := ps.RegisterTopicValidator(name, t.validator(i == adverts),
			pubsub.WithValidatorInline(true)); err != nil {
			return err
		}
		s := &t.posts[i]
		if s.topic, err = ps.Join(name); err != nil {
			return err
		}
		if s.sub, err = s.topic.Subscribe(pubsub.WithBufferSize(queueIn)); err != nil {
			return err
		}
	}
	return nil
}

// options overrides pubsub's defaults, which lose early messages and bursts, and send too many
// duplicates.
func (t *Topic) options(names [2]string) []pubsub.Option {
	params := pubsub.DefaultGossipSubParams()
	params.D, params.Dlo, params.Dhi, params.Dout = 4, 3, 6, 1
	params.Dscore, params.Dlazy, params.GossipFactor = 4, 3, 0.1
	params.HeartbeatInitialDelay = beat.Until(time.Now(), params.HeartbeatInterval) // to wake with the other timers
	return []pubsub.Option{
		pubsub.WithGossipSubParams(params),
		pubsub.WithFloodPublish(true), // otherwise nothing arrives before the first heartbeat
		pubsub.WithMessageSignaturePolicy(pubsub.StrictSign),
		pubsub.WithGossipSubProtocols([]protocol.ID{pubsub.GossipSubID_v12}, pubsub.GossipSubDefaultFeatures),
		pubsub.WithSubscriptionFilter(
			pubsub.WrapLimitSubscriptionFilter(pubsub.NewAllowlistSubscriptionFilter(names[:]...), 2*len(names))),
		pubsub.WithAppSpecificRpcInspector(t.inspect),
		pubsub.WithPeerOutboundQueueSize(queueOut),
		pubsub.WithValidateQueueSize(queueValidate),
		pubsub.WithSeenMessagesTTL(seenFor),
		pubsub.WithMaxMessageSize(2 * maxPost),
		pubsub.WithRawTracer(t.metrics),
		pubsub.WithLogger(t.cfg.Logger),
		pubsub.WithRPCLogger(t.cfg.Logger),
	}
}

// Run publishes this peer's adverts and delivers others' messages until ctx ends or Close is
// called, which may be before Run has begun.
func (t *Topic) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.pubsubCtx, cancel)()
	var wg sync.WaitGroup
	for i := range t.posts {
		wg.Go(func() { t.read(ctx, t.posts[i].sub) })
	}
	t.tell(ctx)
	wg.Wait()
	t.Close()
	return nil
}

// Close ends the topics. Run does it too.
func (t *Topic) Close() {
	for i := range t.posts {
		if s := &t.posts[i]; s.sub != nil {
			s.sub.Cancel()
		}
	}
	t.stop()
	t.metrics.unregister()
}

// read delivers other peers' messages of one topic.
func (t *Topic) read(ctx context.Context, sub *pubsub.Subscription) {
	for {
		msg, err := sub.Next(ctx)
		if err != nil {
			return // ctx or the subscription ended
		}
		p, ok := msg.ValidatorData.(*parsed)
		if !ok || msg.GetFrom() == t.self {
			continue
		}
		t.metrics.count(delivered)
		if p.advert != nil {
			t.cfg.Advert(*p.advert)
		} else {
			t.cfg.Notice(msg.GetFrom().String(), *p.notice)
		}
	}
}

// Neighbours counts the connected peers that have joined the topics.
func (t *Topic) Neighbours() int {
	if t.pubsubCtx.Err() != nil {
		return 0
	}
	return len(t.posts[events].topic.ListPeers())
}

// SetAdvert publishes a new advert, which must be signed and have a higher Seq. Of several within
// Config.Gap, only the last is sent.
func (t *Topic) SetAdvert(a *gossip.Advert) error {
	if a.Peer != t.self.String() {
		return fmt.Errorf("%w: an advert of %s, this is %s", ErrPost, a.Peer, t.self)
	}
	b, err := (&post{Cluster: t.cfg.Cluster, Advert: a.Bytes()}).bytes()
	if err != nil {
		return err
	}
	t.mu.Lock()
	t.advert = b
	t.mu.Unlock()
	select {
	case t.kick <- struct{}{}:
	default: // it was kicked already
	}
	return nil
}

// Tell publishes an event without waiting for its delivery. It fails above the rate limit
// (authorBurst).
func (t *Topic) Tell(ctx context.Context, n Notice) error {
	b, err := (&post{Cluster: t.cfg.Cluster, Notice: &n}).bytes()
	if err != nil {
		return err
	}
	return t.publish(ctx, events, b)
}

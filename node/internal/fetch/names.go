package fetch

import (
	"context"
	"fmt"
	"sync"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/swarm"
	"github.com/raygo/raygo/objects"
)

// Names has the CIDs of some objects.
type Names map[model.ObjectID]cid.Cid

// CID looks an object up.
func (n Names) CID(_ context.Context, id model.ObjectID) (cid.Cid, error) {
	if name, ok := n[id]; ok {
		return name, nil
	}
	return cid.Undef, fmt.Errorf("name object %s: %w", id, objects.ErrNotFound)
}

// maxNaming bounds the objects that one call of Names asks about at a time.
const maxNaming = 64

// Names finds the CIDs of objects, and leaves their bytes where they are. After an error some are missing.
func (f *Fetcher) Names(ctx context.Context, sources []msg.Source) (Names, error) {
	var mu sync.Mutex // guards names
	names := Names{}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxNaming)
	for i := range sources {
		group.Go(func() error {
			name, err := f.name(ctx, &sources[i])
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				names[sources[i].Object] = name
			}
			return err
		})
	}
	return names, group.Wait()
}

// name gets an object's CID from the nearest place: its source, this peer, or a holder.
func (f *Fetcher) name(ctx context.Context, src *msg.Source) (cid.Cid, error) {
	if name := nameIn(src); name.Defined() {
		return name, nil
	}
	name, err := f.Store.CID(ctx, src.Object)
	if err == nil {
		return name, nil
	}
	if m, ok := f.savedHere(src); ok {
		return m.CID(), nil
	}
	if f.Mesh == nil {
		return cid.Undef, err
	}
	for _, holder := range f.Mesh.Alive(src.Holders) {
		if name, err = f.askName(ctx, src, holder); err == nil {
			break
		}
	}
	return name, err
}

// askName has a holder hash an object.
func (f *Fetcher) askName(ctx context.Context, src *msg.Source, holder string) (cid.Cid, error) {
	want := f.want(src, swarm.ForArguments)
	want.Maker = holder
	leave, err := f.queues.enter(ctx, &want)
	if err != nil {
		return cid.Undef, err
	}
	defer leave()
	m, err := f.Mesh.Swarm.Manifest(ctx, want)
	if err != nil {
		return cid.Undef, err
	}
	return m.CID(), nil
}

// nameIn returns the CID in a source. A malformed one counts as unknown.
func nameIn(src *msg.Source) cid.Cid {
	name, _ := cid.Decode(src.CID)
	return name
}

// Named tells the core the CID of a value that is here, and announces a large one in the DHT.
func (f *Fetcher) Named(id model.ObjectID, c cid.Cid) {
	info, here := f.Store.Info(id)
	if !here || f.Mesh == nil || !f.Mesh.Joined() {
		return
	}
	f.do(&msg.Named{Object: id, CID: c.String()})
	if info.Size > smallObject {
		f.Mesh.Provide(id, c)
	}
}

package node

import (
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/node/internal/httpport"
	"github.com/raygo/raygo/node/internal/output"
	"github.com/raygo/raygo/node/internal/socket"
	"github.com/raygo/raygo/node/internal/workers"
	"github.com/raygo/raygo/objects"
)

// open prepares everything that Run serves. What it opened is closed again if a
// later step fails.
func (n *Node) open() (err error) {
	if n.dir, err = openDataDir(&n.cfg); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			n.close()
		}
	}()
	if n.cfg.Simulation == nil {
		if err = ipc.CheckSocketPath(n.cfg.Socket); err != nil {
			return fmt.Errorf("%w: listen on socket %s: %w; choose a shorter one with --socket",
				ErrConfig, n.cfg.Socket, err)
		}
	}
	var keyErr error
	var identifying sync.WaitGroup // side by side: each takes a millisecond or two
	identifying.Go(func() { keyErr = n.identify() })
	n.machine, err = machine.Detect(n.ctx, machine.Options{GPUs: n.cfg.GPUs, Resources: n.cfg.Resources})
	identifying.Wait()
	if keyErr != nil {
		return keyErr
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if n.machine.GPUWarning != "" {
		n.log.Warn("check which GPUs this peer offers", "why", n.machine.GPUWarning)
	}
	if len(n.machine.GPUIDs) > 0 && n.cfg.Simulation == nil {
		if err := machine.PrepareCUDA(n.ctx); err != nil {
			n.log.Warn("isolated tasks cannot start CUDA", "err", err)
		}
	}
	for _, g := range n.machine.GPUsLeftOut {
		n.log.Info("this peer leaves out a GPU", "gpu", g.Device, "why", g.Why)
	}
	for _, why := range n.machine.Unnumbered {
		n.log.Warn("tasks will not be told which of these accelerators they hold", "why", why)
	}
	known, err := n.joinCluster()
	if err != nil {
		return err
	}
	n.cfg.labelGPUs(&n.machine)
	if n.res, err = n.cfg.resources(&n.machine); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if n.cfg.MaxWorkers == 0 {
		n.cfg.MaxWorkers = 64 + 16*int(max(1, n.res.CPU/model.Unit))
	}
	if err = n.openStore(); err != nil {
		return err
	}
	if err = n.openLauncher(); err != nil {
		return err
	}
	if n.output, err = output.Open(n.dir.Logs()); err != nil {
		return fmt.Errorf("open the log directory: %w", err)
	}
	if err = n.openLoop(); err != nil {
		return err
	}
	if n.port, err = httpport.Listen(n.cfg.HTTP, n.dir.Keys()); err != nil {
		return err
	}
	if err = n.openParts(known); err != nil || n.cfg.Simulation != nil {
		return err
	}
	accepted := func(c *net.UnixConn) { n.loop.Go(func() { n.conns.Accept(c) }) }
	if n.socket, err = socket.Listen(n.cfg.Socket, accepted, n.log); err != nil {
		return err
	}
	if n.cfg.Provisioned {
		var err error
		if n.defaultSocket, err = socket.Listen(ipc.DefaultSocket(), accepted, n.log); err != nil {
			n.log.Info("programs on this machine do not find this peer by default", "err", err)
		}
	}
	n.dir.NoteSecrets(n.secrets(), n.log)
	return nil
}

// identify reads the peer's key, or makes it.
func (n *Node) identify() error {
	key, err := n.dir.Key()
	if err != nil {
		return fmt.Errorf("read the peer's key: %w", err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return fmt.Errorf("derive the peer's ID: %w", err)
	}
	n.self.Key, n.self.ID, n.tag = key, id.String(), mesh.TagOf([]byte(id))
	return nil
}

// openStore opens the object store, and sets Config.ObjectStoreMemory to its real limit.
func (n *Node) openStore() error {
	spill, err := n.dir.Spill(n.cfg.SpillDir)
	if err != nil {
		return err
	}
	if n.cfg.ObjectStoreMemory == 0 {
		// The store's own default knows nothing of a container's limit or a batch job's allocation.
		n.cfg.ObjectStoreMemory = n.machine.Memory / 10 * 3
	}
	sc := objects.Config{
		Limit: n.cfg.ObjectStoreMemory, SpillDir: spill, Overflow: true, DiskHigh: n.cfg.DiskHigh,
		PutWait: n.cfg.PutWait, Logger: n.log,
		MakeRoom: func(size uint64, failed error) { n.memos.Yield(spill, size, failed) },
		Dropped:  func(ids []model.ObjectID) { n.fetcher.Evicted(ids) },
		Named:    func(id model.ObjectID, c cid.Cid) { n.fetcher.Named(id, c) },
	}
	if n.cfg.SpillDir == "" && n.cfg.Private && platform.IsInMemory(spill) { // nobody has chosen that place
		sc.Spilling = n.warnOfSpillsIntoMemory
	}
	if n.cfg.alone() {
		sc.HashWorkers = -1 // no other peer will ask for a CID, and hashing takes a CPU from the readers
	}
	if err = sc.Validate(); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if n.store, err = objects.Open(sc); err != nil {
		return fmt.Errorf("open the object store: %w", err)
	}
	n.cfg.ObjectStoreMemory = n.store.Usage().Limit // in whole pages
	return nil
}

// openLauncher finds out how workers can be started and isolated here.
func (n *Node) openLauncher() (err error) {
	isolation := n.cfg.isolation()
	var tooWeak error
	if n.cfg.Simulation == nil {
		n.launcher, err = launch.New(launch.Config{
			TempDir: n.dir.Tmp(), MaxTier: isolation.MaxTier(),
			Groups: n.cfg.Groups, HasGPUs: len(n.res.GPUIDs) > 0, Logger: n.log,
			Hide:           append(n.secrets(), n.cfg.Hide...),
			HideFromOthers: workers.Homes(),
			HideAlso:       func() []string { return n.dir.OthersSecrets(n.log) },
		})
		if err != nil {
			return fmt.Errorf("prepare to start workers: %w", err)
		}
		if n.res.CPU != 0 || n.res.Memory != 0 {
			tooWeak = isolation.Check(n.launcher, n.log)
		}
	}
	n.pythons, err = workers.FindPythons(n.cfg.Pythons, n.dir.Packages(), n.launcher, &isolation)
	if err == nil {
		n.pythons.OutlastCluster = n.cfg.Provisioned
	}
	return errors.Join(tooWeak, err)
}

// secrets lists this peer's own paths to hide from tasks: keys, the data of jobs, and the socket.
// datadir.Dir.OthersSecrets has those of the user's other peers.
func (n *Node) secrets() []string {
	hide := []string{n.dir.Path, n.cfg.Socket}
	if n.cfg.FilesDir != "" {
		hide = append(hide, n.dir.NamedShelf())
	}
	// Hide only the store's own subdirectory: tasks may keep data in the spill directory.
	for _, path := range []string{n.cfg.ClusterKeyFile, n.cfg.JoinFile, n.cfg.LoopbackDir, n.store.SpillPath()} {
		if path != "" {
			hide = append(hide, path)
		}
	}
	return hide
}

// close gives back what open took.
func (n *Node) close() {
	n.cancel()
	n.socket.Close()
	n.defaultSocket.Close()
	n.mesh.Close()
	n.files.Close()
	if n.launcher != nil {
		n.launcher.Close()
	}
	if n.output != nil {
		n.output.Close()
	}
	if n.loop != nil {
		n.loop.Close()
	}
	n.leaveHistory()
	n.leavePast()
	n.dir.Close()
}

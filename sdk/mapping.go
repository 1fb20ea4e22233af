package raygo

import (
	"math"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/shmem"
)

// mapping is a stored value in the program's address space. The program may keep a slice of it for too long. So
// the addresses are never given back: they are made inaccessible, and only the same object may get them again.
type mapping struct {
	mappingKey
	bytes []byte
	// revoked is guarded by addresses.
	revoked bool
}

type mappingKey struct {
	object model.ObjectID
	size   uint64
	how    access
}

// Limits of the address space that mappings use up, and of the revoked ones that are remembered. At addressLimit,
// values are copied.
const (
	addressLimit = min(32<<40, math.MaxInt/2)
	maxRevoked   = 4096
)

var addresses = struct {
	sync.Mutex
	// used counts the bytes of all mappings so far, revoked or not.
	used    uint64
	revoked map[mappingKey]unsafe.Pointer
	// spare is reserved, and has not been part of a mapping.
	spare []byte
}{revoked: map[mappingKey]unsafe.Pointer{}}

// mapValue maps a value. It returns nil if it cannot; a copy then works, or says what is wrong.
func (a *arena) mapValue(id model.ObjectID, st *stored, how access) *mapping {
	a.open.RLock()
	defer a.open.RUnlock()
	if how == copied || a.check(st.offset, st.size) != nil {
		return nil
	}
	protection, flags := unix.PROT_READ, unix.MAP_SHARED
	if how == copyOnWrite {
		protection, flags = unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_NORESERVE
	}
	addresses.Lock()
	defer addresses.Unlock()
	key := mappingKey{id, st.size, how}
	var address unsafe.Pointer
	// A kept slice would come back without its changes, so a writable one is reused only when addresses run short.
	if how == readOnly || addresses.used+st.size > addressLimit/2 {
		address = addresses.revoked[key]
	}
	file, at := a.place(st.offset)
	switch {
	case address != nil:
		flags |= unix.MAP_FIXED
		delete(addresses.revoked, key)
	case addresses.used+st.size > addressLimit:
		return nil
	case st.size >= shmem.HugePage:
		flags |= unix.MAP_FIXED
		address = alignedAddress(at, st.size)
		if address == nil {
			return nil
		}
	default:
		addresses.used += st.size
	}
	address, err := unix.MmapPtr(int(file.Fd()), int64(at), address, uintptr(st.size), protection, flags)
	if err != nil {
		return nil
	}
	return &mapping{mappingKey: key, bytes: unsafe.Slice((*byte)(address), st.size)}
}

// alignedAddress returns new addresses for a value with huge pages, or nil. They come from blocks that grow with what
// was used. The kernel leaves gaps between large reservations, so one for each value would take an entry in its table
// of mappings for good. addresses is held.
func alignedAddress(offset, size uint64) unsafe.Pointer {
	const growth = 8 // A block has an eighth of what was used.
	need := size + shmem.HugePage
	if uint64(len(addresses.spare)) < need {
		block, err := shmem.Reserve(max(need, addresses.used/growth))
		if err != nil {
			return nil
		}
		addresses.used += uint64(len(addresses.spare))
		addresses.spare = block
	}
	start := shmem.Align(addresses.spare, offset)
	addresses.used += need
	addresses.spare = start[size:]
	return unsafe.Pointer(unsafe.SliceData(start))
}

// revoke frees the mapping's memory, and makes every later access fault. It reports false if that was done before.
func (m *mapping) revoke() bool {
	addresses.Lock()
	defer addresses.Unlock()
	if m.revoked {
		return false
	}
	m.revoked = true
	address := unsafe.Pointer(unsafe.SliceData(m.bytes))
	const flags = unix.MAP_FIXED | unix.MAP_PRIVATE | unix.MAP_ANON | unix.MAP_NORESERVE
	if _, err := unix.MmapPtr(-1, 0, address, uintptr(m.size), unix.PROT_NONE, flags); err != nil {
		_ = unix.Mprotect(m.bytes, unix.PROT_NONE) // This needs no further entry in the kernel's table.
	}
	if len(addresses.revoked) == maxRevoked {
		clear(addresses.revoked)
	}
	addresses.revoked[m.mappingKey] = address
	return true
}

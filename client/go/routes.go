package kvd

import (
	"cmp"
	"context"
	"math/bits"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// routes guesses the owner of a key. A wrong guess costs only the hop that a right one saves.
type routes struct {
	cluster string
	hasTags bool
	owners  []atomic.Pointer[string] // The name of a node, by partition.
}

func newRoutes(ring *pb.GetRingResponse) *routes {
	r := &routes{cluster: string(ring.ClusterId), hasTags: ring.KeyTags,
		owners: make([]atomic.Pointer[string], len(ring.Partitions))}
	for i, partition := range ring.Partitions {
		if int(partition.Owner) < len(ring.Nodes) {
			r.owners[i].Store(&ring.Nodes[partition.Owner].Name)
		}
	}
	return r
}

// ownerOf returns nil if the owner is not known.
func (r *routes) ownerOf(key string) *string {
	if partition, isKnown := r.partitionOf(key); isKnown {
		return r.owners[partition].Load()
	}
	return nil
}

func (r *routes) partitionOf(key string) (_ uint32, isKnown bool) {
	if r == nil || len(r.owners) == 0 || key == "" {
		return 0, false
	}
	if tag := tagOf(key); r.hasTags && tag != "" {
		key = tag
	}
	partition, _ := bits.Mul64(xxh3.HashString(key), uint64(len(r.owners))) // Top bits.
	return uint32(partition), true
}

// tagOf returns the bytes between the first "{" of a key and the next "}". They may be empty.
func tagOf(key string) string {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, isClosed := strings.Cut(rest, "}"); isClosed {
		return tag
	}
	return ""
}

func (r *routes) learn(served *pb.Served) {
	if r == nil || int(served.Partition) >= len(r.owners) {
		return
	}
	owner := &r.owners[served.Partition]
	if known := owner.Load(); known == nil || *known != served.Owner {
		owner.Store(&served.Owner)
	}
}

// onAnswer learns which nodes serve. Any replica answers a stale read, and names itself.
func (n *nodes) onAnswer(at *connection, r *request, a *answer) {
	const stale = pb.Consistency_CONSISTENCY_STALE
	if r.GetGet().GetConsistency() == stale || r.GetScan().GetConsistency() == stale {
		return
	}
	n.avoided.Delete(at.name())
	served := cmp.Or(a.GetGet().GetServed(), a.GetPut().GetServed(), a.GetDelete().GetServed(),
		a.GetIncrement().GetServed(), a.GetWrite().GetServed(), a.GetBatch().GetServed(),
		a.GetTransact().GetServed())
	if served != nil {
		n.avoided.Delete(served.Owner)
		n.routes.Load().learn(served)
	}
}

// routes asks for the ring if the client has none yet. It returns nil if no node tells it.
func (p *pool) routes(ctx context.Context, deadline time.Time) *routes {
	if p.nodes.routes.Load() == nil {
		if c, err := p.connect(ctx, deadline, nil); err == nil {
			ctx, cancel := context.WithTimeout(ctx,
				min(c.pipeline.extend(firstLimit), time.Until(deadline)))
			defer cancel()
			c.learnMembers(ctx, p.nodes)
		}
	}
	return p.nodes.routes.Load()
}

// toOwner returns the connection to the owner of a key, if that is one of the endpoints and not
// avoided. Otherwise it returns nil. It never waits, but connects to the endpoints for later calls.
func (p *pool) toOwner(key string) *connection {
	routes := p.nodes.routes.Load()
	owner := routes.ownerOf(key)
	if owner == nil || len(p.nodes.endpoints) == 1 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, endpoint := range p.nodes.endpoints {
		c := p.spareLocked(endpoint)
		if c.isUsable() && c.pong.Node == *owner && string(c.pong.ClusterId) == routes.cluster &&
			!c.isAvoided() {
			return c
		}
	}
	return nil
}

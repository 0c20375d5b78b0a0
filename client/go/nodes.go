package kvd

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	headStart = 200 * time.Millisecond // How long a call waits for a node before it tries the next.
	leftAlone = 50 * time.Millisecond  // How long a failure to connect is taken as it is.

	dialSparesEvery = time.Second
)

const warnAfter = 3 * time.Second

// A node is an address that may be dialled.
type node struct {
	address string
}

// nodes knows where the cluster is, and how to connect to it.
type nodes struct {
	endpoints    []node
	onlyLoopback bool
	guard        *clusterGuard
	lookUp       func(ctx context.Context, host string) ([]string, error)
	certificates *certificates          // Nil: plaintext.
	all          atomic.Pointer[[]node] // The endpoints, and then the other nodes of the ring.
	routes       atomic.Pointer[routes] // Nil until a node has sent the ring.
	reached      atomic.Bool            // A node has answered before.
	failure      atomic.Pointer[error]  // Why the last connection could not be opened.
	warning      sync.Once

	// When each avoided node has failed, by its name. tests/clients/rules.md has the rule, under
	// "Avoiding a node".
	avoided sync.Map

	mu      sync.Mutex
	cluster string // The id and the epoch of the ring that was learned last.
	epoch   uint64
}

func newNodes(options Options) (n *nodes, err error) {
	n = &nodes{onlyLoopback: options.TLS == nil && !options.Insecure,
		lookUp: net.DefaultResolver.LookupHost}
	for _, endpoint := range options.Endpoints {
		if err := checkEndpoint(endpoint, n.onlyLoopback); err != nil {
			return nil, err
		}
		n.endpoints = append(n.endpoints, node{address: endpoint})
	}
	n.all.Store(&n.endpoints)
	if n.guard, err = newClusterGuard(options, n.clusterAt); err != nil {
		return nil, err
	}
	if options.TLS != nil {
		n.certificates, err = newCertificates(*options.TLS)
	}
	return n, err
}

// clusterAt returns the id of the cluster at an address, or "" if no node tells it in time.
func (n *nodes) clusterAt(address string) string {
	ctx, cancel := context.WithTimeout(context.Background(), surveyTimeout)
	defer cancel()
	c := &connection{node: node{address}, handshakeLimit: surveyTimeout}
	c.life, c.close = context.WithCancelCause(ctx)
	if c.handshake(n) != nil {
		return ""
	}
	return formatUUID(c.pong.ClusterId)
}

// learn takes the members from a ring, unless it is older than the last one.
func (n *nodes) learn(ring *pb.GetRingResponse) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if string(ring.ClusterId) == n.cluster && ring.Epoch < n.epoch {
		return
	}
	n.cluster, n.epoch = string(ring.ClusterId), ring.Epoch
	all := slices.Clone(n.endpoints)
	for _, member := range ring.Nodes {
		isNew := !slices.Contains(all, node{address: member.Address})
		if isNew && checkEndpoint(member.Address, n.onlyLoopback) == nil {
			all = append(all, node{member.Address})
		}
	}
	n.all.Store(&all)
	n.routes.Store(newRoutes(ring))
	n.avoided.Range(func(name, _ any) bool {
		isIt := func(member *pb.RingNode) bool { return member.Name == name }
		if !slices.ContainsFunc(ring.Nodes, isIt) {
			n.avoided.Delete(name)
		}
		return true
	})
}

// warnIfUnreached is for a call that waits through outages, and would thus hide a wrong endpoint.
// Stop the timer when the call ends.
func (n *nodes) warnIfUnreached() *time.Timer {
	return time.AfterFunc(warnAfter, func() {
		if !n.reached.Load() {
			n.warning.Do(n.warn)
		}
	})
}

func (n *nodes) warn() {
	cause := silence(n.endpoints[0].address)
	if failure := n.failure.Load(); failure != nil {
		cause = *failure
	}
	slog.Warn("kvd: no node has answered yet, still waiting; check the endpoints", "cause", cause)
}

// A pool has at most one connection to each node, and stays with one of them until it fails.
type pool struct {
	life    context.Context
	nodes   *nodes
	current atomic.Pointer[connection]

	mu          sync.Mutex
	connections map[node]*connection
	learners    int  // The watches and locks that need to know the members.
	isLearning  bool // A goroutine asks for them.
}

func newPool(life context.Context, nodes *nodes) *pool {
	return &pool{life: life, nodes: nodes, connections: map[node]*connection{}}
}

// connect returns a connection to a node that is not passed over. It gives each node a head start
// only. A slower node goes on connecting, and a later call finds its connection.
func (p *pool) connect(ctx context.Context, deadline time.Time, passedOver []node) (
	*connection, error) {
	c := p.current.Load()
	if c != nil && c.isUsable() && !c.isAvoided() && !slices.Contains(passedOver, c.node) {
		return c, nil
	}
	candidates := slices.DeleteFunc(slices.Clone(*p.nodes.all.Load()), func(n node) bool {
		return slices.Contains(passedOver, n)
	})
	var dialled []*connection
	var failures []error
	for _, candidate := range candidates {
		if c := p.choose(candidates); c != nil {
			return c, nil
		}
		c := p.dial(candidate)
		dialled = append(dialled, c)
		failures = append(failures, c.await(ctx, min(headStart, time.Until(deadline))))
	}
	// An old node ends the call unless another is admitted, so the slower ones get their full time.
	old := slices.IndexFunc(dialled, (*connection).isTooOld)
	isTooOld := old >= 0 && len(passedOver) == 0
	for _, c := range dialled {
		if isTooOld && p.choose(candidates) == nil {
			c.await(ctx, time.Until(deadline))
		}
	}
	if c := p.choose(candidates); c != nil {
		return c, nil
	}
	if isTooOld {
		return nil, context.Cause(dialled[old].life)
	}
	return nil, p.nobodyAnswered(failures)
}

// choose makes the first usable connection to one of the candidates the current one. If all are
// avoided, it takes the one that has failed first, and connects to the others for later calls.
func (p *pool) choose(candidates []node) (best *connection) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, candidate := range candidates {
		c := p.connections[candidate]
		if c != nil && c.isUsable() && (best == nil || c.failedAt().Before(best.failedAt())) {
			best = c
		}
	}
	if best == nil {
		return nil
	}
	p.current.Store(best)
	if best.isAvoided() {
		for _, candidate := range candidates {
			p.spareLocked(candidate)
		}
	}
	return best
}

// spareLocked returns the connection to a node, which no call is going to wait for.
func (p *pool) spareLocked(to node) *connection {
	c := p.connections[to]
	if c == nil || c.hasEnded() && time.Since(c.dialledAt) >= dialSparesEvery {
		c = newConnection(p.life, to, c)
		c.isSpare, p.connections[to] = true, c
		go c.connect(p.nodes)
	}
	return c
}

// dial returns the connection to a node, which is a new one if the last has failed. A client
// that has never reached a node gives up at the first failure, so that must not be an old one.
func (p *pool) dial(to node) *connection {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.connections[to]
	if c == nil ||
		c.hasEnded() && (time.Since(c.dialledAt) >= leftAlone || !p.nodes.reached.Load()) {
		p.forgetFormerMembersLocked()
		c = newConnection(p.life, to, c)
		go c.connect(p.nodes)
		p.connections[to] = c
	}
	return c
}

// forgetFormerMembersLocked drops the ended connections to nodes that have left.
func (p *pool) forgetFormerMembersLocked() {
	all := *p.nodes.all.Load()
	maps.DeleteFunc(p.connections, func(to node, c *connection) bool {
		return c.hasEnded() && !slices.Contains(all, to)
	})
}

// insteadOf returns this pool's connection to the node of other, or other until that is usable.
func (p *pool) insteadOf(other *connection) *connection {
	if own := p.dial(other.node); own.isUsable() {
		return own
	}
	return other
}

// nobodyAnswered lists why each node failed. The result matches the kinds of these failures.
// It is an outage, unless the client was turned away or no endpoint leads to the pinned cluster.
func (p *pool) nobodyAnswered(failures []error) error {
	var whys []string
	for _, failure := range failures {
		whys = append(whys, failure.Error())
	}
	list, kinds := strings.Join(whys, ", "), errors.Join(failures...)
	if hasReason(kinds, ReasonWrongCluster) && p.nodes.guard.rejectsAllEndpoints() {
		return as[*RefusedError](kinds)
	}
	if p.nodes.guard.followsAny && hasReason(kinds, ReasonUnauthenticated, ReasonPermissionDenied) {
		return as[*RefusedError](kinds)
	}
	if errors.Is(kinds, errCertificate) {
		return &RefusedError{Reason: ReasonUnauthenticated, Message: "not authenticated: " + list}
	}
	return errorf(errors.Join(ErrUnreachable, kinds), "no endpoint answered: %s", list)
}

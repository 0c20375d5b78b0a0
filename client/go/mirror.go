package kvd

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// MirrorOptions has the callbacks of a [Mirror]. They are called one at a time, and the first
// ones before [Client.Mirror] has returned.
type MirrorOptions struct {
	// OnChange is called for each key of the first state, and then whenever a key has changed.
	// If the key is gone, the entry has only its Key.
	OnChange func(entry Entry, exists bool)

	// OnUpdate is called when the first state is complete, and then after each update that has
	// changed a key. Use it instead of OnChange to read the mirror. [OnChanges] leaves out
	// renewals.
	OnUpdate func(*Mirror)

	// OnError is called every few seconds while the mirror cannot follow the cluster.
	OnError func(error)
}

// A Change is a key whose value or existence has changed. If it is gone, it has only its Key.
type Change struct {
	Entry
	Exists bool
}

// OnChanges returns a function for [MirrorOptions].OnUpdate. It calls handle once for each update,
// with its changes in key order. It leaves out an update without any, such as a renewal.
func OnChanges(handle func(*Mirror, []Change)) func(*Mirror) {
	return func(m *Mirror) {
		if len(m.changes) > 0 {
			handle(m, m.changes)
		}
	}
}

// A Mirror is a map in memory that follows a prefix. Reading it never waits for a node. It keeps
// its state through any outage, and catches up afterwards. It is safe for concurrent use.
//
// An outage lets the keys of live sessions expire. Afterwards the mirror therefore keeps its last
// state until these keys are back, but for five seconds at most, or until [Mirror.Sync].
//
// Without [Options].AcceptParts, it cannot follow while its prefix has a key with parts.
type Mirror struct {
	client  *Client
	prefix  string
	options MirrorOptions
	life    context.Context
	stop    context.CancelCauseFunc
	isOpen  chan struct{} // Closed at the first update that has caught up.
	done    chan struct{}

	awaitsCluster bool                  // An outage does not fail the opening.
	obstacle      atomic.Pointer[error] // The last error since the mirror has caught up.
	syncs         mirrorSyncs

	// The watch and the timer of a hold both change the mirror. This lock lets one of them do so
	// and run the callbacks, and guards the fields below it. Take it before mu.
	updating sync.Mutex
	hold     mirrorHold
	holdEnd  *time.Timer   // It is nil unless the table is frozen.
	newestAt time.Duration // This becomes currentAt when the table shows its newest state.
	changes  []Change      // Only during OnUpdate.

	mu        sync.RWMutex
	table     mirrorTable
	currentAt time.Duration // By uptime.
}

// Mirror returns once the map has every write that was acknowledged before the call. It fails if
// ctx ends first. If ctx has no deadline, it also fails after an outage of [Options].Timeout. The
// mirror outlives ctx.
//
// The mirror shows only states that the prefix has had, and may skip some. [Mirror.All] returns one
// of them. With Atomic(false), which is its only read option, it follows each partition by itself.
// It then updates sooner, and goes on while a partition has no majority, but can show a part of a
// transaction.
func (c *Client) Mirror(ctx context.Context, prefix string, options MirrorOptions,
	readOptions ...ReadOption) (*Mirror, error) {
	mode, err := onlyAtomicityOf(readOptions)
	if err != nil {
		return nil, during("mirror "+quote(prefix), err)
	}
	return c.mirror(ctx, prefix, options, mode != notAtomic)
}

// AtomicMirror is the same as [Client.Mirror] without read options.
func (c *Client) AtomicMirror(ctx context.Context, prefix string, options MirrorOptions) (
	*Mirror, error) {
	return c.Mirror(ctx, prefix, options)
}

func (c *Client) mirror(ctx context.Context, prefix string, options MirrorOptions, isAtomic bool) (
	*Mirror, error) {
	life, stop := context.WithCancelCause(c.life)
	m := &Mirror{client: c, prefix: prefix, options: options, life: life, stop: stop,
		table: newMirrorTable(), isOpen: make(chan struct{}), done: make(chan struct{})}
	m.table.isAtomic, m.hold.table, m.syncs.waiting = isAtomic, &m.table, map[chan struct{}]int{}
	if options.OnUpdate == nil {
		m.table.before = nil
	}
	_, hasDeadline := ctx.Deadline()
	m.awaitsCluster = hasDeadline || c.timeout < 0
	go m.follow()
	select {
	case <-m.isOpen:
		return m, nil
	case <-life.Done():
	case <-ctx.Done():
		if outage := m.obstacle.Load(); outage != nil {
			stop(waitIsOver(ctx.Err(), *outage))
		} else {
			stop(during("mirror "+quote(prefix), ctx.Err()))
		}
	}
	if c.life.Err() != nil {
		return nil, during("mirror "+quote(prefix), ErrClosed)
	}
	return nil, context.Cause(life)
}

// Close stops following, and starts no further callback. It does not wait for one that is under
// way, so a callback may call it. The mirror keeps its last state. The error is always nil.
func (m *Mirror) Close() error {
	m.stop(nil)
	return nil
}

// Done is closed once the mirror or its client is closed, and the last callback has returned.
func (m *Mirror) Done() <-chan struct{} { return m.done }

// warnOfNilMirror is for a callback that reads the variable which Client.Mirror has yet to set.
var warnOfNilMirror = sync.OnceFunc(func() {
	slog.Warn("kvd: a mirror was read before Client.Mirror returned it, and looked empty; " +
		"read it in MirrorOptions.OnUpdate")
})

// Get returns a key, which includes the prefix.
func (m *Mirror) Get(key string) (entry Entry, exists bool) {
	if m == nil {
		warnOfNilMirror()
		return Entry{}, false
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.table.get(key)
}

// All returns a copy of the map.
func (m *Mirror) All() map[string]Entry {
	if m == nil {
		warnOfNilMirror()
		return map[string]Entry{}
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.table.all()
}

// Age says how long ago the mirror last knew that it was up to date. That is two seconds at most
// while all is well, unless the node serves very many busy prefixes.
func (m *Mirror) Age() time.Duration {
	if m == nil {
		warnOfNilMirror()
		return math.MaxInt64
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return uptime() - m.currentAt
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

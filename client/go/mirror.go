package kvd

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const pauseAfterRefusal = 2 * time.Second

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
// Without [Options].AcceptParts, it cannot follow while its prefix has a key with parts.
type Mirror struct {
	options MirrorOptions
	life    context.Context
	stop    context.CancelCauseFunc
	isOpen  chan struct{} // Closed at the first update that has caught up.
	done    chan struct{}

	awaitsCluster bool                  // An outage does not fail the opening.
	outage        atomic.Pointer[error] // The last one before the mirror was open.

	changes []Change // Only during OnUpdate.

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
	m := &Mirror{options: options, life: life, stop: stop, table: newMirrorTable(),
		isOpen: make(chan struct{}), done: make(chan struct{})}
	m.table.isAtomic = isAtomic
	_, hasDeadline := ctx.Deadline()
	m.awaitsCluster = hasDeadline || c.timeout < 0
	go m.follow(c, prefix)
	select {
	case <-m.isOpen:
		return m, nil
	case <-life.Done():
	case <-ctx.Done():
		if outage := m.outage.Load(); outage != nil {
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
	all := map[string]Entry{}
	for key := range m.table.keys {
		if entry, exists := m.table.get(key); exists {
			all[key] = entry
		}
	}
	return all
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

// follow also goes on after a refusal, because rights come back and upgrades are finished.
func (m *Mirror) follow(c *Client, prefix string) {
	defer close(m.done)
	watch := WatchOptions{Prefix: prefix, Restarts: true, OnOutage: m.onOutage}
	hasWarned := false
	for m.life.Err() == nil {
		for update, err := range c.watch(m.life, watch, m.table.isAtomic) {
			switch refusal := as[*RefusedError](err); {
			case c.interrupted(m.life) != nil:
				return
			case err == nil:
				watch.Resume, hasWarned = update.Resume, hasWarned && !update.CaughtUp
				m.apply(update)
			case refusal != nil && refusal.Metadata["field"] == "resume":
				watch.Resume = nil
				m.table.beginAnew()
			case errors.Is(err, ErrHasParts):
				// The token would bring the same event again, even after the key is deleted.
				watch.Resume = nil
				m.table.beginAnew()
				if m.options.OnError == nil && isClosed(m.isOpen) && !hasWarned {
					slog.Warn("kvd: a mirror keeps its last state", "cause", err)
					hasWarned = true
				}
				fallthrough
			default:
				m.onError(err)
				c.sleep(m.life, pauseAfterRefusal)
			}
		}
	}
}

func (m *Mirror) onOutage(err error) {
	if m.awaitsCluster && !isClosed(m.isOpen) {
		m.outage.Store(&err)
	} else {
		m.onError(err)
	}
}

func (m *Mirror) onError(err error) {
	if !isClosed(m.isOpen) {
		m.stop(err)
	} else if m.options.OnError != nil {
		m.options.OnError(err)
	}
}

func (m *Mirror) apply(update Update) {
	m.mu.Lock()
	if update.CaughtUp && (!update.AsOf.Equal(m.table.asOf) || m.currentAt == 0) {
		m.currentAt = uptime()
	}
	changes := m.table.apply(update)
	m.mu.Unlock()
	for _, entry := range changes {
		if m.options.OnChange != nil && m.life.Err() == nil {
			entry.Value = bytes.Clone(entry.Value)
			m.options.OnChange(entry, entry.Version != 0)
		}
	}
	opens := update.CaughtUp && !isClosed(m.isOpen)
	isNews := opens || isClosed(m.isOpen) && len(changes) > 0
	if isNews && m.options.OnUpdate != nil && m.life.Err() == nil {
		m.changes = m.table.netChanges()
		m.options.OnUpdate(m)
	}
	if isNews || m.options.OnUpdate == nil {
		m.changes, m.table.before = nil, map[string]Entry{}
	}
	if opens {
		close(m.isOpen)
	}
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

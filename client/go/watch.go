package kvd

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// WatchOptions say what to watch. Without Prefix and Key, that is all keys.
type WatchOptions struct {
	Prefix string
	Key    string // This key alone. Not with Prefix.

	// FromNow leaves out the keys that exist. Every change that begins after the first update with
	// CaughtUp is reported.
	FromNow bool

	// Resume continues behind an [Update] of an earlier watch of the same keys.
	Resume []byte

	OmitValues bool

	// OnOutage is called whenever no node has served the watch for [Options].Timeout. The watch
	// goes on, unless the function cancels its context.
	OnOutage func(error)

	// Strict delivers every change once the watch has caught up, or fails with
	// [ReasonHistoryLost]. It implies SameHistory.
	Strict bool

	// SameHistory fails with [ReasonHistoryLost] if the cluster may lack changes that the watch has
	// seen.
	SameHistory bool

	// Restarts says that the loop handles [EventRestart]. Otherwise it gets deletions with the
	// version 0 in its place. A watch of a prefix cannot know those if it has Resume, FromNow, or
	// more than 4 MiB of names, and then fails with [ReasonHistoryLost].
	Restarts bool
}

// An Update has events in their order. Those of one batch are in one update, unless they are
// CatchingUp. An idle watch gets an update without events every second.
type Update struct {
	Events []Event
	Resume []byte // Continues behind this update. Save it after handling the events.

	// CaughtUp says that every write from before the watch last connected has been reported.
	CaughtUp bool

	// AsOf is the cluster's time up to which changes have been reported. Zero: not known yet.
	AsOf time.Time

	// Times is only set in an atomic watch. A key whose ExpiresAt is not after the time of its
	// partition is absent, although its event may come later. A partition that is left out has the
	// time of an earlier update.
	Times map[uint32]time.Time
}

// An EventKind says what has happened to a key.
type EventKind int

// The kinds of events.
const (
	EventPut EventKind = iota + 1
	EventDeleted
	EventExpired

	// EventRestart comes only with [WatchOptions].Restarts, when the watch was away for too long.
	// Forget the keys of Partition from Key up to End. Those that still exist follow as puts in the
	// same update.
	EventRestart
)

func (k EventKind) String() string {
	names := map[EventKind]string{
		EventPut: "put", EventDeleted: "deleted", EventExpired: "expired", EventRestart: "restart"}
	return cmp.Or(names[k], "unknown")
}

// An Event is a change of a key, or a key that exists when the watch begins.
type Event struct {
	Kind EventKind
	Entry
	Partition  uint32
	CatchingUp bool   // It is from the stored state or merged, so earlier changes may be left out.
	End        string // Only for EventRestart. Exclusive. Empty: no bound.
	Renewal    bool   // The put has changed only the expiry time. False also if that is not known.
}

// Watch yields the keys that exist and then their changes, without a gap, through any outage. It
// ends with an error when ctx ends, the client is closed, a node refuses it for good, or it cannot
// report every deletion. A slow loop costs no memory: it gets the newest state of each key instead
// of every change.
func (c *Client) Watch(ctx context.Context, options WatchOptions) iter.Seq2[Update, error] {
	return c.watch(ctx, options, false)
}

// AtomicWatch is like [Client.Watch], but each update ends at a state that the keys have had. The
// events of a transaction are never in two updates. Unless the watch is Strict, an update of more
// than 4 MiB may have only the last event of a key.
func (c *Client) AtomicWatch(ctx context.Context, options WatchOptions) iter.Seq2[Update, error] {
	return c.watch(ctx, options, true)
}

func (c *Client) watch(ctx context.Context, options WatchOptions,
	isAtomic bool) iter.Seq2[Update, error] {
	options.Resume = bytes.Clone(options.Resume)
	return func(yield func(Update, error) bool) {
		op := operation{name: "watch", key: options.Prefix + options.Key}
		if options.Prefix != "" && options.Key != "" {
			yield(Update{}, op.failed(invalid("watch a prefix or a key, not both")))
			return
		}
		w := newWatcher(c, options.request(isAtomic), isAtomic && !options.Strict, func(err error) {
			if options.OnOutage != nil && c.interrupted(ctx) == nil {
				options.OnOutage(op.failed(err))
			}
		})
		defer w.close()
		defer c.nodes.warnIfUnreached().Stop()
		filter := newWatchFilter(options)
		for {
			update, err := w.next(ctx)
			if err == nil {
				update, err = filter.apply(update)
			}
			if !yield(update, op.failed(err)) || err != nil {
				return
			}
		}
	}
}

func (o WatchOptions) request(isAtomic bool) *pb.WatchRequest {
	r := &pb.WatchRequest{Prefix: []byte(o.Prefix), Key: []byte(o.Key), Resume: nodeToken(o.Resume),
		OmitValues: o.OmitValues, ProgressMs: uint32(progress.Milliseconds()), AcceptsParts: true,
		Strict: o.Strict || o.SameHistory, Atomic: isAtomic}
	if o.FromNow {
		r.From = pb.WatchRequest_FROM_NOW
	}
	return r
}

func newEvent(e *pb.WatchResponse_Event) Event {
	entry := Entry{Key: string(e.Key), Value: valueOf(e), Version: e.Version, HasParts: e.HasParts,
		ExpiresAt: unixTime(e.GetExpiresAtMs())}
	return Event{Kind: EventKind(e.Kind), Entry: entry, Partition: e.Partition,
		CatchingUp: e.CatchingUp, End: string(e.End), Renewal: e.Renewal}
}

func newTimes(timesMs map[uint32]uint64) (times map[uint32]time.Time) {
	if len(timesMs) > 0 {
		times = make(map[uint32]time.Time, len(timesMs))
	}
	for partition, ms := range timesMs {
		times[partition] = unixTime(ms)
	}
	return times
}

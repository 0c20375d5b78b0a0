package kvd

import (
	"context"
	"slices"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// An Entry is a key that exists.
type Entry struct {
	Key       string
	Value     []byte
	Version   uint64
	ExpiresAt time.Time     // By the cluster's clock. Zero: the key does not expire.
	TTL       time.Duration // The time that was left at a get or a scan. 0 in a watch or a mirror.
	HasParts  bool          // The key is too large to have a Value. See [Options].AcceptParts.
}

// A ReadOption changes a get or a scan.
type ReadOption int

const (
	// Stale lets any replica answer, even without a majority. The result may be out of date.
	Stale ReadOption = iota + 1

	// OmitValues leaves out the values.
	OmitValues

	// Reverse lets a scan run in descending order. Its [Range] means the same.
	Reverse

	atomicByDefault
	strictlyAtomic
	notAtomic
)

// Atomic overrides the default of [Client.GetMany], [Client.Scan], [Client.ScanPage],
// [Client.Count] and [Client.DeletePrefix]. By default such a call shows one state of the store,
// but goes on without that promise beyond its limits, and during an upgrade from 0.13.0.
//
// With true it fails instead, and cannot be [Stale]. With false it reads each key, or each
// partition of a page, at its own moment. It then needs no snapshot, and survives any restart.
//
// [Client.Mirror] takes the option too. A mirror is atomic in every cluster, unless it gets false.
func Atomic(isAtomic bool) ReadOption {
	if isAtomic {
		return strictlyAtomic
	}
	return notAtomic
}

// atomicityOf returns atomicByDefault, strictlyAtomic or notAtomic. The last [Atomic] counts.
func atomicityOf(options []ReadOption) (ReadOption, error) {
	mode := atomicByDefault
	for _, option := range options {
		if option == strictlyAtomic || option == notAtomic {
			mode = option
		}
	}
	if !slices.Contains(options, Stale) {
		return mode, nil
	}
	if mode == strictlyAtomic {
		return mode, invalid("a stale read cannot be atomic; leave out one of the two options")
	}
	return notAtomic, nil
}

// onlyAtomicityOf is like atomicityOf, for the calls that take no other option.
func onlyAtomicityOf(options []ReadOption) (ReadOption, error) {
	for _, option := range options {
		if option != strictlyAtomic && option != notAtomic {
			return atomicByDefault, invalid("its only read option is Atomic")
		}
	}
	return atomicityOf(options)
}

// Limit ends [Client.Scan] or [Client.Count] after so many keys, at least 1. It ends
// [Client.Events] and [Client.Follow] after so many events.
func Limit(keys int) ReadOption {
	return ^ReadOption(max(keys, 0)) // Negative, unlike the other options.
}

func limitOf(options []ReadOption) int64 {
	limit := noLimit
	for _, option := range options {
		if option < 0 {
			limit = min(limit, int64(^option))
		}
	}
	return limit
}

func consistency(options []ReadOption) pb.Consistency {
	if slices.Contains(options, Stale) {
		return pb.Consistency_CONSISTENCY_STALE
	}
	return pb.Consistency_CONSISTENCY_UNSPECIFIED
}

// Get returns the latest state of a key, or [ErrNotFound].
func (c *Client) Get(ctx context.Context, key string, options ...ReadOption) (Entry, error) {
	entry, err := c.get(ctx, key, options...)
	if err != nil {
		return Entry{}, err
	}
	if err := c.checkParts(entry, slices.Contains(options, OmitValues)); err != nil {
		return Entry{}, during("get", err)
	}
	return entry, nil
}

// checkParts refuses an entry whose missing value the caller would take for an empty one.
func (c *Client) checkParts(entry Entry, omitsValues bool) error {
	if !entry.HasParts || omitsValues || c.acceptsParts {
		return nil
	}
	return &RefusedError{Reason: ReasonBadRequest,
		Metadata: map[string]string{"field": "accepts_parts"},
		Message: "key " + quote(entry.Key) + " is a large collection or string of the Redis " +
			"port, whose value this call cannot return; read it with a Redis client. To get such " +
			"keys without their values, set Options.AcceptParts and check HasParts"}
}

// get also returns a key with parts.
func (c *Client) get(ctx context.Context, key string, options ...ReadOption) (Entry, error) {
	op := newGet(key, options)
	if key == "" {
		return Entry{}, op.failed(errEmptyKey)
	}
	answer, err := c.run(ctx, op)
	if err != nil {
		return Entry{}, err
	}
	if !answer.GetGet().GetFound() {
		return Entry{}, ErrNotFound
	}
	return newEntry(key, answer.GetGet()), nil
}

func newGet(key string, options []ReadOption) operation {
	get := &pb.GetRequest{Key: []byte(key), Consistency: consistency(options),
		OmitValue: slices.Contains(options, OmitValues), AcceptsParts: true}
	return operation{name: "get", key: key,
		request: &request{Request: &pb.PipelineRequest_Operation_Get{Get: get}}}
}

// distinct returns the keys of all lists in order, each once.
func distinct(lists ...[]string) []string {
	keys := slices.Concat(lists...)
	slices.Sort(keys)
	return slices.Compact(keys)
}

// read takes distinct keys. The response has a value for each, unless it is a piece.
func (c *Client) read(ctx context.Context, keys []string, read *pb.ReadRequest) (
	*pb.ReadResponse, error) {
	op := operation{name: "read",
		request: &request{Request: &pb.PipelineRequest_Operation_Read{Read: read}}}
	switch {
	case len(keys) == 0 && len(read.Ranges) == 0:
		return &pb.ReadResponse{}, op.failed(c.interrupted(ctx))
	case len(keys) > mostItems && !read.AcceptsPieces:
		return nil, op.failed(
			invalid("an atomic read has at most %d keys, this one has %d", mostItems, len(keys)))
	case slices.Contains(keys, ""):
		return nil, op.failed(errEmptyKey)
	}
	read.Keys = make([][]byte, 0, len(keys))
	for _, key := range keys {
		read.Keys = append(read.Keys, []byte(key))
	}
	answer, err := c.run(ctx, op)
	return answer.GetRead(), err
}

type content interface {
	GetValue() []byte
	GetHasParts() bool
}

// valueOf leaves out the root of a key with parts, which no caller may take for the whole.
func valueOf(c content) []byte {
	if c.GetHasParts() {
		return nil
	}
	return c.GetValue()
}

// stored is what a get and a scan say about a key.
type stored interface {
	content
	GetVersion() uint64
	GetExpiresAtMs() uint64
	GetExpiresInMs() uint64
}

func newEntry(key string, s stored) Entry {
	return Entry{Key: key, Value: valueOf(s), Version: s.GetVersion(), HasParts: s.GetHasParts(),
		ExpiresAt: unixTime(s.GetExpiresAtMs()),
		TTL:       time.Duration(s.GetExpiresInMs()) * time.Millisecond}
}

func unixTime(ms uint64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(ms))
}

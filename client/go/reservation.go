package kvd

import (
	"context"
	"slices"
	"sync"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	mostHotKeys      = 1024
	hotFor           = 10 * time.Second
	reservationLasts = 300 * time.Millisecond
)

// hotKeys remembers the keys at which the transactions of a client have met other writers.
type hotKeys struct {
	mu    sync.Mutex
	until map[string]time.Time
}

func (h *hotKeys) add(keys []string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range keys {
		delete(h.until, key)
		for arbitrary := range h.until { // Losing a key that is still hot costs one conflict.
			if len(h.until) < mostHotKeys {
				break
			}
			delete(h.until, arbitrary)
		}
		h.until[key] = now.Add(hotFor)
	}
}

func (h *hotKeys) forget(keys []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range keys {
		delete(h.until, key)
	}
}

func (h *hotKeys) hasAny(keys []string, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(keys, func(key string) bool { return now.Before(h.until[key]) })
}

// A reservation decides which reads of one call of Transact wait for a turn at their keys and
// ranges. tests/clients/rules.md has the rules, under "Reservations".
type reservation struct {
	client     *Client
	token      []byte // The call's place in the queues, through all runs.
	takesTurns bool   // A conflict has shown that reads must reserve.
	isDenied   bool   // The client may not write one of the keys.

	// These are what the last run has read, if the next one is to begin with one read of it all.
	expected       []string
	expectedRanges []Range

	heldRanges      []Range // The call may still have a turn at these, also from the last run.
	refusesRanges   bool    // A node has refused to reserve a range.
	excludesWriters bool    // Other writers of the ranges take no turns, so they must be held back.

	// Of the current run.
	isHeld         bool
	reservedRanges []Range
	waited         time.Duration
}

func (r *reservation) beginRun() { r.isHeld, r.reservedRanges, r.waited = false, nil, 0 }

// expect prepares the run after a conflict, and says whether that will wait for its turn.
func (r *reservation) expect(ctx context.Context, keys []string, ranges []Range,
	isOfRange bool) bool {
	if r.isDenied || isOfRange && r.refusesRanges {
		return false
	}
	r.client.hot.add(keys, time.Now())
	r.expected, r.takesTurns = keys, true
	if r.refusesRanges {
		return true
	}
	r.expectedRanges = ranges[:min(len(ranges), mostRanges)]
	r.releaseRanges(ctx, without(r.heldRanges, r.expectedRanges))
	if isOfRange {
		r.client.hotRanges.add(firstKeys(r.expectedRanges), time.Now())
		hadItsTurn := len(without(r.expectedRanges, r.reservedRanges)) == 0
		r.excludesWriters = r.excludesWriters || hadItsTurn
	}
	return true
}

// mustReserveRange says whether a scan must first wait for a turn at its range.
func (r *reservation) mustReserveRange(scanned Range) bool {
	if r.isDenied || r.refusesRanges || slices.Contains(r.reservedRanges, scanned) {
		return false
	}
	return r.takesTurns || len(r.token) > 0 ||
		r.client.hotRanges.hasAny([]string{scanned.first()}, time.Now())
}

// read reads keys and reserves ranges, together with the expected ones if they fit. It returns all
// keys that it has read.
func (r *reservation) read(ctx context.Context, keys []string, ranges []Range) (
	[]string, *pb.ReadResponse, error) {
	mustReserve := r.takesTurns || len(r.token) > 0 || len(ranges) > 0 ||
		r.client.hot.hasAny(keys, time.Now())
	all := distinct(keys, r.expected)
	ranges = r.withinLimit(slices.Concat(r.expectedRanges, ranges))
	r.expected, r.expectedRanges = nil, nil
	if len(all) > len(keys) && len(all) <= mostItems {
		response, err := r.readOnce(ctx, all, ranges, mustReserve)
		if !hasReason(err, ReasonBadRequest, ReasonValueTooLarge) {
			return all, response, err
		}
	}
	response, err := r.readOnce(ctx, keys, ranges, mustReserve)
	return keys, response, err
}

// withinLimit leaves out repeated ranges, and those that one read could no longer release.
func (r *reservation) withinLimit(ranges []Range) (allowed []Range) {
	for _, each := range ranges {
		if len(union(r.heldRanges, union(allowed, []Range{each}))) <= mostRanges {
			allowed = union(allowed, []Range{each})
		}
	}
	return allowed
}

func (r *reservation) readOnce(ctx context.Context, keys []string, ranges []Range,
	mustReserve bool) (*pb.ReadResponse, error) {
	if len(ranges) > 0 && !r.isDenied && !r.refusesRanges {
		response, err := r.reserve(ctx, keys, ranges)
		r.refusesRanges = hasReason(err, ReasonPermissionDenied, ReasonBadRequest, ReasonNodeTooOld)
		if !r.refusesRanges {
			return response, err
		}
	}
	if len(keys) > 0 && mustReserve && !r.isDenied {
		response, err := r.reserve(ctx, keys, nil)
		if r.isDenied = hasReason(err, ReasonPermissionDenied); !r.isDenied {
			return response, err
		}
	}
	return r.client.read(ctx, keys, &pb.ReadRequest{})
}

func (r *reservation) reserve(ctx context.Context, keys []string, ranges []Range) (
	*pb.ReadResponse, error) {
	began, read := time.Now(), r.request(ranges)
	read.Reserve = true
	response, err := r.client.read(ctx, keys, read)
	if response.GetContended() {
		r.client.hot.add(keys, time.Now())
		r.client.hotRanges.add(firstKeys(ranges), time.Now())
	} else if !isOutage(err) {
		r.client.hot.forget(keys)
		r.client.hotRanges.forget(firstKeys(ranges))
	}
	if err != nil {
		return nil, err
	}
	r.token, r.isHeld, r.waited = response.Reservation, true, r.waited+time.Since(began)
	if r.reservedRanges = union(r.reservedRanges, ranges); len(r.token) > 0 {
		r.heldRanges = union(r.heldRanges, ranges)
	}
	return response, nil
}

func (r *reservation) request(ranges []Range) *pb.ReadRequest {
	read := &pb.ReadRequest{Reservation: r.token,
		ExcludesWriters: r.excludesWriters && len(ranges) > 0}
	for _, each := range ranges {
		read.Ranges = append(read.Ranges, each.encode())
	}
	return read
}

// release ends the reservation of keys and of all ranges, if there is one, and reads the keys.
func (r *reservation) release(ctx context.Context, keys []string, omitValues bool) (
	*pb.ReadResponse, error) {
	read := r.request(r.heldRanges)
	read.OmitValues, read.AcceptsParts = omitValues, !omitValues
	response, err := r.client.read(ctx, keys, read)
	if omitValues || !hasReason(err, ReasonValueTooLarge) { // Otherwise the caller tries again.
		r.isHeld, r.heldRanges = false, nil
	}
	return response, err
}

// releaseRanges ends the turns at some of the ranges. If that fails, they lapse.
func (r *reservation) releaseRanges(ctx context.Context, ranges []Range) {
	if len(ranges) > 0 {
		ctx, cancel := context.WithTimeout(ctx, reservationLasts)
		defer cancel()
		r.heldRanges = without(r.heldRanges, ranges)
		r.client.read(ctx, nil, r.request(ranges))
	}
}

func firstKeys(ranges []Range) (keys []string) {
	for _, each := range ranges {
		keys = append(keys, each.first())
	}
	return keys
}

func union(a, b []Range) []Range { return slices.Concat(a, without(b, a)) }

func without(ranges, others []Range) []Range {
	return slices.DeleteFunc(slices.Clone(ranges), func(r Range) bool {
		return slices.Contains(others, r)
	})
}

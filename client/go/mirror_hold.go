package kvd

import "time"

const (
	leastOutage = time.Second     // A shorter break or delay of a watch is not an outage.
	outageGrace = time.Second     // A key that expires so long after an outage is waited for too.
	longestHold = 5 * time.Second // This is also how long after an outage a hold may begin.
)

// A mirrorHold hides the moment after an outage in which the keys of live sessions have expired
// and are not back yet. It applies updates to a table, and keeps the table frozen while such a key
// is missing. tests/clients/rules.md has the rules, under "The mirror".
//
// It reads no clock. All durations in its fields and arguments are values of uptime.
type mirrorHold struct {
	table *mirrorTable

	isBroken   bool // The watch has failed, and none has caught up since.
	brokenAt   time.Duration
	isInOutage bool // The watch has been broken for long enough to count as an outage.

	asOf       time.Time     // Of the last update.
	stalledFor time.Duration // For how long the updates have had that AsOf.
	knownTime  time.Time     // The latest time of the cluster that an update has had.
	knownAt    time.Duration // When that update came.

	// atRisk has the keys that may be missing. It is nil unless an outage is under way or recent.
	atRisk   map[string]bool
	endTime  time.Time     // The cluster's time at the end of the outage. It is zero until known.
	until    time.Duration // When the mirror stops waiting for keys.
	frozenAt time.Duration // When the present hold began.
}

func (h *mirrorHold) onBreak(now time.Duration) {
	if !h.isBroken {
		h.isBroken, h.brokenAt = true, now
	}
}

// apply returns the changes that the table now shows. The mirror has waited for the update since
// the uptime since.
func (h *mirrorHold) apply(update Update, since, now time.Duration) (changes []Entry) {
	h.detectOutage(update, now-since, now)
	wasFrozen := h.table.isFrozen()
	if !wasFrozen && now >= h.until {
		h.atRisk = nil
	}
	if h.atRisk == nil {
		return h.table.apply(update)
	}
	if !wasFrozen {
		h.table.freeze()
		h.frozenAt = now
	}
	changes = h.table.apply(update)
	for _, event := range update.Events {
		if event.Kind == EventPut && !event.ExpiresAt.IsZero() {
			h.atRisk[event.Key] = true
		} else if event.Kind == EventDeleted && !event.CatchingUp {
			delete(h.atRisk, event.Key)
		}
	}
	switch {
	case now >= h.deadline():
		return h.table.thaw()
	case h.lacksKey():
		return nil
	case wasFrozen:
		return h.table.thaw()
	}
	h.table.thaw()
	return changes
}

// deadline returns when the present hold must end. A further outage does not prolong it.
func (h *mirrorHold) deadline() time.Duration { return min(h.until, h.frozenAt+longestHold) }

func (h *mirrorHold) detectOutage(update Update, waited, now time.Duration) {
	// A node without a majority goes on reporting progress for a while, but its time stands still.
	h.stalledFor += waited
	isOutage := h.isInOutage || waited >= progress+leastOutage ||
		h.isBroken && now-h.brokenAt >= leastOutage || h.stalledFor >= progress+2*leastOutage
	if update.AsOf.IsZero() || !update.AsOf.Equal(h.asOf) {
		h.asOf, h.stalledFor = update.AsOf, 0
	}
	h.isBroken = h.isBroken && !update.CaughtUp
	if isOutage && (!h.isInOutage || !h.isBroken) { // The outage is new, or has just ended.
		h.atRisk, h.endTime, h.until = h.table.expiringKeys(), time.Time{}, now+longestHold
		if h.isInOutage = h.isBroken; h.isInOutage {
			h.until = never
		}
	}
	reported := update.AsOf
	for _, each := range update.Times {
		reported = later(reported, each)
	}
	if !h.isInOutage && h.endTime.IsZero() && !reported.IsZero() {
		// The first response of a silent watch may still have the time from before the silence.
		h.endTime = later(reported, h.knownTime.Add(now-h.knownAt))
	}
	if reported.After(h.knownTime) {
		h.knownTime, h.knownAt = reported, now
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// lacksKey says whether the newest state lacks a key of the shown one that the outage may have
// made expire. It forgets the keys that are out of danger.
func (h *mirrorHold) lacksKey() bool {
	isInDanger := func(held Event) bool {
		return !held.ExpiresAt.IsZero() &&
			(h.endTime.IsZero() || !held.ExpiresAt.After(h.endTime.Add(outageGrace)))
	}
	for key := range h.atRisk {
		shown, _ := h.table.shown(key)
		newest, exists := h.table.newest(key)
		if isInDanger(shown) && !exists {
			return true
		}
		if !isInDanger(shown) && !isInDanger(newest) {
			delete(h.atRisk, key)
		}
	}
	return false
}

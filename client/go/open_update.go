package kvd

const leastMergedBytes = 4 << 20

// An openUpdate holds the events of an update until its last response has come. The rules are in
// tests/clients/rules.md, under "Watching".
type openUpdate struct {
	events      []Event
	bytes       int // The size of the keys and values of the events.
	mergedBytes int // That size after the last merge.
}

func (u *openUpdate) add(event Event) {
	u.events = append(u.events, event)
	u.bytes += len(event.Key) + len(event.Value)
}

// mergeIfLarge keeps only each key's last event, if the update has doubled since the last merge.
func (u *openUpdate) mergeIfLarge() {
	if u.bytes <= max(2*u.mergedBytes, leastMergedBytes) {
		return
	}
	all, last := u.events, map[string]int{}
	for at, event := range all {
		if !isRestart(event) {
			last[event.Key] = at
		}
	}
	*u = openUpdate{}
	for at, event := range all {
		if isRestart(event) || last[event.Key] == at {
			u.add(event)
		} else {
			later := &all[last[event.Key]]
			later.CatchingUp, later.Renewal = true, false
		}
	}
	u.mergedBytes = u.bytes
}

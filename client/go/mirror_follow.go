package kvd

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"time"
)

const pauseAfterRefusal = 2 * time.Second

// follow also goes on after a refusal, because rights come back and upgrades are finished.
func (m *Mirror) follow() {
	defer m.finish()
	op := operation{name: "watch", key: m.prefix}
	w := newWatcher(m.client, WatchOptions{Prefix: m.prefix}.request(m.table.isAtomic),
		m.table.isAtomic, func(err error) { m.onOutage(op.failed(err)) })
	w.onBreak = m.onBreak
	defer w.close()
	defer m.client.nodes.warnIfUnreached().Stop()
	since, hasWarned := uptime(), false
	for m.life.Err() == nil {
		ctx, cancel := m.syncs.beginWatch(m.life)
		update, err := w.next(ctx)
		for ; err == nil && m.life.Err() == nil; update, err = w.next(ctx) {
			m.apply(update, since)
			since, hasWarned = uptime(), hasWarned && !update.CaughtUp
		}
		isInterrupted := m.life.Err() != nil || errors.Is(err, context.Canceled) && ctx.Err() != nil
		cancel()
		w.endStream()
		if isInterrupted {
			continue
		}
		m.onBreak()
		refusal, hasParts := as[*RefusedError](err), errors.Is(err, ErrHasParts)
		isTokenRefused := refusal != nil && refusal.Metadata["field"] == "resume"
		// After a key with parts the token would repeat its event, even once the key is deleted.
		if isTokenRefused || hasParts {
			w.request.Resume = nil
			m.beginAnew()
		}
		if hasParts && m.options.OnError == nil && isClosed(m.isOpen) && !hasWarned {
			slog.Warn("kvd: a mirror keeps its last state", "cause", op.failed(err))
			hasWarned = true
		}
		if !isTokenRefused {
			m.onError(op.failed(err))
			m.client.sleep(m.life, pauseAfterRefusal)
		}
	}
}

// finish waits for the callbacks that the timer of a hold has started.
func (m *Mirror) finish() {
	m.updating.Lock()
	defer m.updating.Unlock()
	m.stopTimer()
	close(m.done)
}

func (m *Mirror) beginAnew() {
	m.updating.Lock()
	defer m.updating.Unlock()
	m.table.beginAnew()
}

func (m *Mirror) onBreak() {
	m.updating.Lock()
	defer m.updating.Unlock()
	m.hold.onBreak(uptime())
	m.syncs.onBreak()
}

func (m *Mirror) onOutage(err error) {
	if m.awaitsCluster && !isClosed(m.isOpen) {
		m.obstacle.Store(&err)
	} else {
		m.onError(err)
	}
}

func (m *Mirror) onError(err error) {
	m.updating.Lock()
	defer m.updating.Unlock()
	m.obstacle.Store(&err)
	if !isClosed(m.isOpen) {
		m.stop(err)
	} else if m.options.OnError != nil && m.client.interrupted(m.life) == nil {
		m.options.OnError(err)
	}
}

// apply takes an update for which the mirror has waited since this uptime.
func (m *Mirror) apply(update Update, since time.Duration) {
	now := uptime()
	m.updating.Lock()
	defer m.updating.Unlock()
	var syncs []chan struct{}
	if update.CaughtUp {
		syncs = m.syncs.onCaughtUp()
		m.obstacle.Store(nil)
		if !update.AsOf.Equal(m.table.asOf) || m.newestAt == 0 {
			m.newestAt = now
		}
	}
	opens := update.CaughtUp && !isClosed(m.isOpen)
	m.show(opens, func() []Entry {
		changes := m.hold.apply(update, since, now)
		if len(syncs) > 0 || !isClosed(m.isOpen) { // These callers wait for the newest state.
			changes = append(changes, m.table.thaw()...)
		}
		return changes
	})
	for _, isServed := range syncs {
		close(isServed)
	}
	if opens {
		close(m.isOpen)
	}
}

// endHold is called by a timer, because the watch may be silent when the time of a hold is over.
func (m *Mirror) endHold() {
	m.updating.Lock()
	defer m.updating.Unlock()
	if m.life.Err() == nil && m.table.isFrozen() && uptime() >= m.hold.deadline() {
		m.show(false, m.table.thaw)
	} else if m.life.Err() == nil {
		m.setTimer()
	}
}

func (m *Mirror) setTimer() {
	if m.stopTimer(); m.table.isFrozen() {
		m.holdEnd = time.AfterFunc(m.hold.deadline()-uptime(), m.endHold)
	}
}

func (m *Mirror) stopTimer() {
	if m.holdEnd != nil {
		m.holdEnd.Stop()
		m.holdEnd = nil
	}
}

// show lets change write the table while no reader sees it, and then runs the callbacks.
func (m *Mirror) show(opens bool, change func() []Entry) {
	m.mu.Lock()
	changes := change()
	if !m.table.isFrozen() {
		m.currentAt = m.newestAt
	}
	m.mu.Unlock()
	if m.setTimer(); m.table.isFrozen() {
		return
	}
	for _, entry := range changes {
		if m.options.OnChange != nil && m.life.Err() == nil {
			entry.Value = bytes.Clone(entry.Value)
			m.options.OnChange(entry, entry.Version != 0)
		}
	}
	isNews := opens || isClosed(m.isOpen) && len(changes) > 0
	if isNews && m.options.OnUpdate != nil && m.life.Err() == nil {
		m.changes = m.table.netChanges()
		m.options.OnUpdate(m)
	}
	if isNews && m.options.OnUpdate != nil {
		m.changes, m.table.before = nil, map[string]Entry{}
	}
}

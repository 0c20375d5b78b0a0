package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	kvd "git.example.org/kvd.git/client/go"
)

func (c *call) serve() (object, error) {
	ctx, client := c.ctx, clients.get(c.Client)
	if c.TimeoutMs != nil && *c.TimeoutMs != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, milliseconds(*c.TimeoutMs))
		defer cancel()
	}
	switch key := string(c.Key); c.Op {
	case "open":
		return object{}, c.open()
	case "close":
		return object{}, client.Close()
	case "get":
		return c.get(ctx, client)
	case "put":
		return versioned(client.Put(ctx, key, c.Value, c.options()...))
	case "delete":
		return versioned(client.Delete(ctx, key, c.options()...))
	case "touch":
		return versioned(client.Touch(ctx, key, c.options()...))
	case "increment":
		sum, err := client.Increment(ctx, key, c.By, c.options()...)
		return written(object{"written": true, "sum": fmt.Sprint(sum)}, err)
	case "increments":
		return c.increments(ctx, client)
	case "get_many":
		return c.inOrder(client.GetMany(ctx, c.keys(), c.readOptions()...))
	case "read":
		return c.inOrder(client.Read(ctx, c.keys()))
	case "put_many":
		return object{}, client.PutMany(ctx, c.values(), c.options()...)
	case "delete_many":
		deleted, err := client.DeleteMany(ctx, c.keys())
		return object{"deleted": deleted}, err
	case "batch", "transact":
		return c.commit(ctx, client)
	case "append":
		position, err := client.Append(ctx, key, c.Value, c.options()...)
		return written(object{"written": true, "position": fmt.Sprint(position)}, err)
	case "events":
		return c.events(ctx, client)
	case "follow":
		return object{}, c.follow(client)
	case "trim":
		deleted, err := client.Trim(ctx, key, c.Through)
		return object{"deleted": deleted}, err
	case "transfer":
		return object{}, c.transfer(ctx, client)
	case "function":
		return c.function(ctx, client)
	case "snapshot":
		return object{}, c.snapshot(ctx, client)
	case "count":
		count, err := c.reader(client).Count(ctx, c.keyRange(), c.readOptions()...)
		return object{"count": count}, err
	case "session":
		return object{}, c.session(client)
	case "session_put":
		return c.sessionPut(ctx)
	case "session_delete":
		return object{}, sessions.get(c.Target).Delete(ctx, key)
	case "settle":
		committed, err := client.Settle(ctx, failures.get(c.Target))
		return object{"committed": committed}, err
	case "scan":
		return c.scan(ctx, client)
	case "scan_page":
		return c.scanPage(ctx, client)
	case "delete_prefix":
		deleted, err := client.DeletePrefix(ctx, string(c.Prefix), c.readOptions()...)
		return object{"deleted": deleted}, err
	case "wait_ready":
		return object{}, client.WaitReady(ctx)
	case "attempts":
		return object{"attempts": attemptLogs.get(c.Client).all()}, nil
	case "watch":
		return object{}, c.watch(client)
	case "mirror":
		return object{}, c.mirror(ctx, client)
	case "mirrored":
		return object{"entries": entriesOf(mirrors.get(c.Client))}, nil
	case "mirror_sync":
		return object{}, mirrors.get(c.Client).Sync(ctx)
	case "holder":
		return c.holder(ctx, client)
	case "mirror_updates":
		return object{"updates": updateLogs.get(c.Client).take()}, nil
	case "lock":
		return c.lock(ctx, client)
	case "held":
		lock := locks.get(c.Target)
		return object{"held": lock != nil && lock.Context().Err() == nil}, nil
	case "cancel":
		if target := calls.get(c.Target); target != nil {
			target.cancel()
		}
		return object{}, nil
	case "proceed":
		close(calls.get(c.Target).proceed)
		return object{}, nil
	}
	return nil, fmt.Errorf("the driver has no operation %q", c.Op)
}

func (c *call) open() error {
	options := kvd.Options{Endpoints: c.Endpoints, ClusterID: c.ClusterID, Insecure: c.Insecure,
		AcceptParts: c.AcceptsParts}
	if c.TimeoutMs != nil {
		options.Timeout = cmp.Or(milliseconds(*c.TimeoutMs), -1)
	}
	files := kvd.TLS{CAFile: c.CAFile, CertFile: c.CertFile, KeyFile: c.KeyFile}
	if files != (kvd.TLS{}) {
		options.TLS = &files
	}
	attemptLogs.set(c.Client, &attemptLog{})
	if c.RecordAttempts {
		options.OnAttempt = attemptLogs.get(c.Client).add
	}
	client, err := kvd.Open(c.ctx, options)
	clients.set(c.Client, client)
	return err
}

func encode(entry kvd.Entry) object {
	encoded := object{"found": true, "key": []byte(entry.Key), "has_parts": entry.HasParts,
		"value": append([]byte{}, entry.Value...), "version": fmt.Sprint(entry.Version)}
	if entry.TTL != 0 {
		encoded["expires_in_ms"] = entry.TTL.Milliseconds()
	}
	return encoded
}

func versioned(version uint64, err error) (object, error) {
	if errors.Is(err, kvd.ErrNotFound) || err == nil && version == 0 {
		return object{"written": false}, nil
	}
	return written(object{"written": true, "version": fmt.Sprint(version)}, err)
}

func written(result object, err error) (object, error) {
	if failed, ok := errors.AsType[*kvd.ConditionError](err); ok {
		return object{"written": false, "failed_key": []byte(failed.Key),
			"actual_version": fmt.Sprint(failed.ActualVersion)}, nil
	}
	if failed, ok := errors.AsType[*kvd.RangeError](err); ok {
		return object{"written": false, "failed_key": []byte(failed.Start),
			"range_failed": true}, nil
	}
	return result, err
}

func (c *call) commit(ctx context.Context, client *kvd.Client) (_ object, err error) {
	var positions map[string]uint64
	result, options := object{"written": true}, append(c.options(), kvd.WithPositions(&positions))
	if c.Op == "batch" {
		var version uint64
		version, err = client.Batch(ctx, c.items(), options...)
		result["version"] = fmt.Sprint(version)
	} else {
		err = client.Commit(ctx, c.items(), options...)
	}
	var logs []object
	for _, item := range c.Items { // The logs are in the order of their first appends.
		if position, exists := positions[string(item.Key)]; exists {
			logs = append(logs, object{"key": item.Key, "position": fmt.Sprint(position)})
			result["positions"] = logs
			delete(positions, string(item.Key))
		}
	}
	return written(result, err)
}

func (c *call) holder(ctx context.Context, client *kvd.Client) (object, error) {
	if c.Mirrored {
		if name, isHeld := mirrors.get(c.Client).LockHolder(string(c.Key)); isHeld {
			return object{"holder": name}, nil
		}
		return object{}, nil
	}
	name, err := client.LockHolder(ctx, string(c.Key))
	if errors.Is(err, kvd.ErrNotFound) {
		return object{}, nil
	}
	return object{"holder": name}, err
}

func (c *call) get(ctx context.Context, client *kvd.Client) (object, error) {
	entry, err := client.Get(ctx, string(c.Key), c.readOptions()...)
	if errors.Is(err, kvd.ErrNotFound) {
		return object{"found": false}, nil
	}
	return encode(entry), err
}

func (c *call) inOrder(found map[string]kvd.Entry, err error) (object, error) {
	entries := []object{}
	for _, key := range c.keys() {
		if entry, exists := found[key]; exists {
			entries = append(entries, encode(entry))
		} else {
			entries = append(entries, object{"found": false})
		}
	}
	return object{"entries": entries}, err
}

func (c *call) increments(ctx context.Context, client *kvd.Client) (_ object, failure error) {
	sums, errs := make([]string, c.Times), make(chan error)
	for i := range sums {
		go func() {
			sum, err := client.Increment(ctx, string(c.Key), 1)
			sums[i] = fmt.Sprint(sum)
			errs <- err
		}()
	}
	for range sums {
		failure = cmp.Or(failure, <-errs)
	}
	return object{"sums": sums}, failure
}

func (c *call) scan(ctx context.Context, client *kvd.Client) (object, error) {
	entries, count, size := []object{}, 0, 0
	for entry, err := range c.reader(client).Scan(ctx, c.keyRange(), c.readOptions()...) {
		if err != nil {
			return nil, err
		}
		if count, size = count+1, size+len(entry.Value); !c.Summary {
			entries = append(entries, encode(entry))
		}
		c.gate(count)
		if count == c.Take {
			break
		}
	}
	if c.Summary {
		return object{"count": count, "bytes": size}, nil
	}
	return object{"entries": entries}, nil
}

// gate lets a loop wait for `proceed` once it has had as many entries as the request says.
func (c *call) gate(delivered int) {
	if delivered == c.GateAfter {
		c.print("note", object{"delivered": delivered})
		select {
		case <-c.proceed:
		case <-c.ctx.Done():
		}
	}
}

func (c *call) scanPage(ctx context.Context, client *kvd.Client) (object, error) {
	page, err := c.reader(client).ScanPage(ctx, c.keyRange(), *c.Limit, c.Cursor,
		c.readOptions()...)
	entries := []object{}
	for _, entry := range page.Entries {
		entries = append(entries, encode(entry))
	}
	if len(page.Cursor) == 0 {
		return object{"entries": entries}, err
	}
	return object{"entries": entries, "cursor": page.Cursor}, err
}

func (c *call) watch(client *kvd.Client) error {
	options := kvd.WatchOptions{Strict: c.Strict, Restarts: c.Restarts, SameHistory: c.SameHistory,
		Prefix: string(c.Prefix), Key: string(c.Key), FromNow: c.FromNow, Resume: c.Resume}
	watch := client.Watch
	if c.isAtomic() {
		watch = client.AtomicWatch
	}
	for update, err := range watch(c.ctx, options) {
		if errors.Is(err, context.Canceled) {
			break
		} else if err != nil {
			return err
		}
		events := []object{}
		for _, event := range update.Events {
			events = append(events, encode(event.Entry))
			events[len(events)-1]["kind"] = event.Kind.String()
			events[len(events)-1]["catching_up"] = event.CatchingUp
			events[len(events)-1]["renewal"] = event.Renewal
		}
		c.print("note",
			object{"events": events, "caught_up": update.CaughtUp, "resume": update.Resume})
	}
	return nil
}

func (c *call) lock(ctx context.Context, client *kvd.Client) (object, error) {
	acquire := client.TryLock
	if c.WaitMs > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, milliseconds(c.WaitMs))
		defer cancel()
		acquire = client.Lock
	}
	lock, err := acquire(ctx, string(c.Key), kvd.LockTTL(milliseconds(*c.TTLMs)))
	if errors.Is(err, kvd.ErrLockHeld) && !errors.Is(err, context.Canceled) {
		return object{"acquired": false}, nil
	} else if err != nil {
		return nil, err
	}
	locks.set(c.ID, lock)
	c.print("note", object{"token": fmt.Sprint(lock.Token())})
	select {
	case <-lock.Context().Done():
		c.print("note", object{"lost": true})
		<-c.ctx.Done()
	case <-c.ctx.Done():
	}
	if err := lock.Unlock(c.ctx); !errors.Is(err, kvd.ErrLockLost) {
		return object{"acquired": true}, err
	}
	return object{"acquired": true}, nil
}

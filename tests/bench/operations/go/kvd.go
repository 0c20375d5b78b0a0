package main

import (
	"fmt"
	"sync"
	"time"

	kvd "git.example.org/kvd.git/client/go"
)

// These defaults are for a client of 0.13.0, which has neither Atomic nor PutMany.
// kvd_atomic.go and kvd_put_many.go replace them, unless a build tag leaves those files out.
var (
	notAtomic []kvd.ReadOption

	putMany = func(client *kvd.Client, keys []string) {
		repeat(func(i int) { must(client.Put(ctx, keys[i], value(valueBytes))) }, len(keys), len(keys))
	}
)

func kvdPuts(keys []string) (items []kvd.Item) {
	for _, key := range keys {
		items = append(items, kvd.Put(key, value(valueBytes)))
	}
	return items
}

func kvdCalls(endpoints []string) calls {
	client := must(kvd.Open(ctx, kvd.Options{Endpoints: endpoints, Timeout: time.Minute}))
	scan := func(prefix string) (found int) {
		for _, err := range client.Scan(ctx, kvd.Range{Prefix: prefix}) {
			check(err)
			found++
		}
		return found
	}
	count := func(prefix string) int64 { return must(client.Count(ctx, kvd.Range{Prefix: prefix})) }
	mirror := func(prefix, lastKey string) {
		mirror := must(client.Mirror(ctx, prefix, kvd.MirrorOptions{}))
		_, exists := mirror.Get(lastKey)
		expect(exists, true)
		check(mirror.Close())
	}
	var watching sync.WaitGroup
	return calls{
		"get":      func(int) { expect(len(must(client.Get(ctx, anyKey())).Value), valueBytes) },
		"put":      func(int) { must(client.Put(ctx, anyKey(), value(valueBytes))) },
		"get_100k": func(i int) { expect(len(must(client.Get(ctx, largeKey(i))).Value), largeBytes) },
		"put_100k": func(i int) { must(client.Put(ctx, largeKey(i), value(largeBytes))) },
		"get_many": func(int) { expect(len(must(client.GetMany(ctx, anyKeys()))), manyKeys) },
		"get_each": func(int) {
			expect(len(must(client.GetMany(ctx, anyKeys(), notAtomic...))), manyKeys)
		},
		"read":     func(int) { expect(len(must(client.Read(ctx, anyKeys()))), manyKeys) },
		"put_many": func(int) { putMany(client, anyKeys()) },
		"batch":    func(i int) { must(client.Batch(ctx, kvdPuts(taggedKeys(i)))) },
		"commit":   func(int) { check(client.Commit(ctx, kvdPuts(anyKeys()))) },
		"transfer": func(int) {
			a, b := twoKeys()
			check(client.Transact(ctx, func(tx *kvd.Tx) error {
				values, err := tx.GetMany([]string{a, b})
				if err != nil {
					return err
				}
				expect(len(values), 2)
				tx.Put(a, values[b])
				tx.Put(b, values[a])
				return nil
			}))
		},
		"scan_10":  func(int) { expect(scan(prefixOfTen()), 10) },
		"scan_all": func(int) { expect(scan("k/"), keyCount) },
		"count":    func(int) { expect(count("k/"), keyCount) },
		"count_10": func(int) { expect(count(prefixOfTen()), 10) },
		"snapshot": func(int) {
			keys := kvd.Range{Prefix: prefixOfHundred()}
			snapshot := must(client.Snapshot(ctx, keys))
			expect(len(must(snapshot.ScanPage(ctx, keys, 100, nil)).Entries), 100)
			check(snapshot.Close())
		},
		"mirror": func(int) { mirror("k/", key(keyCount-1)) },
		"mirror_10": func(int) {
			prefix := prefixOfTen()
			mirror(prefix, prefix+"9")
		},
		"lock": func(i int) { check(must(client.Lock(ctx, fmt.Sprint("lock/", i))).Unlock(ctx)) },
		"session": func(i int) {
			session := must(client.Session(10*time.Second, kvd.SessionOptions{}))
			check(session.Put(ctx, fmt.Sprint("session/", i), value(valueBytes)))
			check(session.Close())
		},
		"put_watched": func(i int) { must(client.Put(ctx, watchedKey(i), value(valueBytes))) },
		"open_watch": func(int) {
			opened := make(chan struct{})
			watching.Go(func() { watchKvd(client, sync.OnceFunc(func() { close(opened) })) })
			<-opened
		},
		"watch":      func(int) { watching.Wait() },
		"del_prefix": func(int) { expect(must(client.DeletePrefix(ctx, "w/")), watchedKeys) },
	}
}

func watchKvd(client *kvd.Client, onCaughtUp func()) {
	events := 0
	for update, err := range client.Watch(ctx, kvd.WatchOptions{Prefix: "w/", FromNow: true}) {
		check(err)
		if update.CaughtUp {
			onCaughtUp()
		}
		if events += len(update.Events); events >= watchedKeys {
			break
		}
	}
	expect(events, watchedKeys)
}

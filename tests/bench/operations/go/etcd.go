package main

import (
	"context"
	"fmt"
	"sync"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/mirror"
)

func etcdCalls(leader string) calls {
	client := must(etcd.New(etcd.Config{Endpoints: []string{leader}}))
	get := func(key string) int { return len(must(client.Get(ctx, key)).Kvs[0].Value) }
	put := func(key string, size int, options ...etcd.OpOption) {
		must(client.Put(ctx, key, string(value(size)), options...))
	}
	getMany := func(int) {
		var gets []etcd.Op
		for _, key := range anyKeys() {
			gets = append(gets, etcd.OpGet(key))
		}
		found := 0
		for _, response := range must(client.Txn(ctx).Then(gets...).Commit()).Responses {
			found += len(response.GetResponseRange().Kvs)
		}
		expect(found, manyKeys)
	}
	putAll := func(keys []string) {
		var puts []etcd.Op
		for _, key := range keys {
			puts = append(puts, etcd.OpPut(key, string(value(valueBytes))))
		}
		must(client.Txn(ctx).Then(puts...).Commit())
	}
	commit := func(int) { putAll(anyKeys()) }
	scan := func(prefix string) int {
		return len(must(client.Get(ctx, prefix, etcd.WithPrefix())).Kvs)
	}
	count := func(prefix string) int64 {
		return must(client.Get(ctx, prefix, etcd.WithPrefix(), etcd.WithCountOnly())).Count
	}
	lockSession := sync.OnceValue(func() *concurrency.Session {
		return must(concurrency.NewSession(client))
	})
	var watching sync.WaitGroup
	return calls{
		"fill":     func(i int) { putAll(keysFrom(manyKeys * i)) },
		"get":      func(int) { expect(get(anyKey()), valueBytes) },
		"put":      func(int) { put(anyKey(), valueBytes) },
		"get_100k": func(i int) { expect(get(largeKey(i)), largeBytes) },
		"put_100k": func(i int) { put(largeKey(i), largeBytes) },
		"get_many": getMany,
		"get_each": getMany,
		"read":     getMany,
		"put_many": commit,
		"batch":    commit,
		"commit":   commit,
		"transfer": func(int) {
			a, b := twoKeys()
			must(concurrency.NewSTM(client, func(tx concurrency.STM) error {
				first, second := tx.Get(a), tx.Get(b)
				expect(len(first)+len(second), 2*valueBytes)
				tx.Put(a, second)
				tx.Put(b, first)
				return nil
			}, concurrency.WithPrefetch(a, b)))
		},
		"scan_10":   func(int) { expect(scan(prefixOfTen()), 10) },
		"scan_all":  func(int) { expect(scan("k/"), keyCount) },
		"count":     func(int) { expect(count("k/"), keyCount) },
		"count_10":  func(int) { expect(count(prefixOfTen()), 10) },
		"snapshot":  func(int) { expect(scan(prefixOfHundred()), 100) },
		"mirror":    func(int) { expect(mirrorEtcd(client, "k/"), keyCount) },
		"mirror_10": func(int) { expect(mirrorEtcd(client, prefixOfTen()), 10) },
		"lock": func(i int) {
			mutex := concurrency.NewMutex(lockSession(), fmt.Sprint("lock/", i))
			check(mutex.Lock(ctx))
			check(mutex.Unlock(ctx))
		},
		"session": func(i int) {
			session := must(concurrency.NewSession(client))
			put(fmt.Sprint("session/", i), valueBytes, etcd.WithLease(session.Lease()))
			check(session.Close())
		},
		"put_watched": func(i int) { put(watchedKey(i), valueBytes) },
		"open_watch": func(int) {
			opened := make(chan struct{})
			watching.Go(func() { watchEtcd(client, opened) })
			<-opened
		},
		"watch": func(int) { watching.Wait() },
		"del_prefix": func(int) {
			expect(must(client.Delete(ctx, "w/", etcd.WithPrefix())).Deleted, watchedKeys)
		},
	}
}

// mirrorEtcd copies a prefix and begins to follow it. It returns the number of keys.
func mirrorEtcd(client *etcd.Client, prefix string) int {
	open, cancel := context.WithCancel(ctx)
	defer cancel()
	syncer, table := mirror.NewSyncer(client, prefix, 0), map[string][]byte{}
	pages, failure := syncer.SyncBase(open)
	for page := range pages {
		for _, entry := range page.Kvs {
			table[string(entry.Key)] = entry.Value
		}
	}
	check(<-failure)
	syncer.SyncUpdates(open)
	return len(table)
}

func watchEtcd(client *etcd.Client, opened chan<- struct{}) {
	open, cancel := context.WithCancel(ctx)
	defer cancel()
	events := 0
	for update := range client.Watch(open, "w/", etcd.WithPrefix(), etcd.WithCreatedNotify()) {
		check(update.Err())
		if update.Created {
			close(opened)
		}
		if events += len(update.Events); events >= watchedKeys {
			break
		}
	}
	expect(events, watchedKeys)
}

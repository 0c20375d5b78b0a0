package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// The operation fill_collections makes so many hashes, list elements and stream entries, and ten
// times as many members of a sorted set.
const elements = 2000

const (
	limitRate = `local n = redis.call('incr', KEYS[1])
if n == 1 then redis.call('expire', KEYS[1], 60) end return n`
	unlock = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end
return 0`
)

type command = []any

// A redisStore is Valkey, or the Redis port of kvd.
type redisStore struct {
	*redis.Client
	needsWait bool // True for Valkey, where a write is on two disks only after WAIT 1.
}

// read sends the commands at once, and returns the reply to the first. A reply of nil is an error.
func (s redisStore) read(commands ...command) any {
	if len(commands) == 1 {
		return must(s.Do(ctx, commands[0]...).Result())
	}
	pipeline := s.Pipeline()
	for _, command := range commands {
		pipeline.Do(ctx, command...)
	}
	return must(pipeline.Exec(ctx))[0].(*redis.Cmd).Val()
}

func (s redisStore) write(commands ...command) any {
	if s.needsWait {
		commands = append(commands, command{"wait", 1, 0})
	}
	return s.read(commands...)
}

func (s redisStore) mget(keys []string) (found int) {
	for _, value := range must(s.MGet(ctx, keys...).Result()) {
		if value != nil {
			found++
		}
	}
	return found
}

func (s redisStore) mset(keys []string) {
	words := command{"mset"}
	for _, key := range keys {
		words = append(words, key, value(valueBytes))
	}
	s.write(words)
}

func (s redisStore) transfer(a, b string) {
	swap := func(tx *redis.Tx) error {
		values := must(tx.MGet(ctx, a, b).Result())
		expect(size(values[0])+size(values[1]), 2*valueBytes)
		_, err := tx.TxPipelined(ctx, func(queue redis.Pipeliner) error {
			return queue.MSet(ctx, a, values[1], b, values[0]).Err()
		})
		if err == nil && s.needsWait {
			err = tx.Wait(ctx, 1, 0).Err()
		}
		return err
	}
	err := s.Watch(ctx, swap, a, b)
	for errors.Is(err, redis.TxFailedErr) {
		err = s.Watch(ctx, swap, a, b)
	}
	check(err)
}

// fillCollections writes one of 40 parts.
func (s redisStore) fillCollections(part int) {
	var commands []command
	for i := elements / 40 * part; i < elements/40*(part+1); i++ {
		hash, board := command{"hset", fmt.Sprint("h", i)}, command{"zadd", "board"}
		for j := range 10 {
			hash = append(hash, fmt.Sprint("f", j), value(valueBytes))
			board = append(board, rand.N(1_000_000), fmt.Sprint("m", 10*i+j))
		}
		commands = append(commands, hash, board, xadd(), rpush())
	}
	s.write(commands...)
}

// countByScan counts distinct keys, because SCAN may return a key twice.
func (s redisStore) countByScan() int {
	found, keys := make(map[string]bool, keyCount), s.Scan(ctx, 0, "k/*", 100).Iterator()
	for keys.Next(ctx) {
		found[keys.Val()] = true
	}
	check(keys.Err())
	return len(found)
}

// size returns the length of a string, array or map, and -1 for any other reply.
func size(reply any) int {
	switch reply := reply.(type) {
	case string:
		return len(reply)
	case []any:
		return len(reply)
	case map[any]any:
		return len(reply)
	}
	return -1
}

func oneOf(prefix string, count int) string { return fmt.Sprint(prefix, rand.N(count)) }

func times(count int, next func() command) (commands []command) {
	for range count {
		commands = append(commands, next())
	}
	return commands
}

func get() command   { return command{"get", anyKey()} }
func set() command   { return command{"set", anyKey(), value(valueBytes)} }
func xadd() command  { return command{"xadd", "log", "*", "f", value(valueBytes)} }
func rpush() command { return command{"rpush", "list", value(valueBytes)} }

func hset() command {
	return command{"hset", oneOf("h", elements), oneOf("f", 10), value(valueBytes)}
}

func redisCalls(address string, needsWait bool) calls {
	s := redisStore{needsWait: needsWait, Client: redis.NewClient(&redis.Options{
		Addr: address, PoolSize: 64, ReadTimeout: time.Minute, MaxRetries: -1})}
	getMany := func(int) { expect(s.mget(anyKeys()), manyKeys) }
	commit := func(int) { s.mset(anyKeys()) }
	script := sync.OnceValue(func() string { return must(s.ScriptLoad(ctx, limitRate).Result()) })
	return calls{
		"fill":             func(i int) { s.mset(keysFrom(manyKeys * i)) },
		"fill_collections": s.fillCollections,

		"get":      func(int) { expect(size(s.read(get())), valueBytes) },
		"put":      func(int) { s.write(set()) },
		"get_100k": func(i int) { expect(size(s.read(command{"get", largeKey(i)})), largeBytes) },
		"put_100k": func(i int) { s.write(command{"set", largeKey(i), value(largeBytes)}) },
		"get_16m":  func(int) { expect(size(s.read(command{"get", "huge"})), hugeBytes) },
		"put_16m":  func(int) { s.write(command{"set", "huge", value(hugeBytes)}) },
		"put_ex": func(int) {
			s.write(command{"set", oneOf("ex", keyCount), value(valueBytes), "ex", 3600})
		},
		"get_many": getMany,
		"read":     getMany,
		"put_many": commit,
		"commit":   commit,
		"batch":    func(i int) { s.mset(taggedKeys(i)) },
		"transfer": func(int) { s.transfer(twoKeys()) },
		"lock": func(i int) {
			key := fmt.Sprint("lock/", i)
			s.write(command{"set", key, "me", "nx", "px", 10_000})
			expect(s.write(command{"eval", unlock, 1, key, "me"}), any(int64(1)))
		},
		"get_pipe16":  func(int) { expect(size(s.read(times(16, get)...)), valueBytes) },
		"put_pipe16":  func(int) { s.write(times(16, set)...) },
		"put_pipe1k":  func(int) { s.write(times(1000, set)...) },
		"hset_pipe16": func(int) { s.write(times(16, hset)...) },
		"incr":        func(int) { s.write(command{"incr", "counter"}) },
		"incr_expire": func(int) {
			key := oneOf("n", keyCount)
			s.write(command{"multi"}, command{"incr", key}, command{"expire", key, 3600}, command{"exec"})
		},
		"script":  func(int) { s.write(command{"evalsha", script(), 1, oneOf("r", keyCount)}) },
		"hset":    func(int) { s.write(hset()) },
		"hgetall": func(int) { expect(size(s.read(command{"hgetall", oneOf("h", elements)})), 10) },
		"zadd": func(int) {
			s.write(command{"zadd", "board", rand.N(1_000_000), oneOf("m", 10*elements)})
		},
		"zrange": func(int) {
			expect(size(s.read(command{"zrevrange", "board", 0, 9, "withscores"})), 10)
		},
		"zrank": func(int) { s.read(command{"zrank", "board", oneOf("m", 10*elements)}) },
		"push_pop": func(int) {
			s.write(rpush())
			expect(size(s.write(command{"lpop", "list"})), valueBytes)
		},
		"lrange": func(int) { expect(size(s.read(command{"lrange", "list", 0, 99})), 100) },
		"xadd":   func(int) { s.write(xadd()) },
		"xrange": func(int) {
			expect(size(s.read(command{"xrevrange", "log", "+", "-", "count", 100})), 100)
		},
		"publish":   func(int) { s.read(command{"publish", "news", value(valueBytes)}) },
		"keys":      func(int) { expect(len(must(s.Keys(ctx, "k/*").Result())), keyCount) },
		"scan_keys": func(int) { expect(s.countByScan(), keyCount) },
		"dbsize":    func(int) { expect(must(s.DBSize(ctx).Result()) >= keyCount, true) },
	}
}

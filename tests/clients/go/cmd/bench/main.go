//go:build bench

// One turn of the benchmark. The script tests/clients/go/bench has its arguments. The build tag
// keeps etcd's client out of all other builds.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"

	kvd "git.example.org/kvd.git/client/go"
)

const keys = 10_000

var (
	ctx   = context.Background()
	value = strings.Repeat("v", 100)
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	if len(os.Args) != 6 {
		log.Fatal("wrong arguments; see the head of tests/clients/go/bench")
	}
	words, duration := os.Args[1:], must(time.ParseDuration(os.Args[5]+"s"))
	var result map[string]any
	if words[0] == "memory" {
		result = memory(words[1], open(words[2]), words[3], duration)
	} else if isShared := words[2] == "lock-shared"; lockClients[words[0]] != nil &&
		(isShared || words[2] == "lock-separate") {
		lockers := newLockers(words[0], words[1], must(strconv.Atoi(words[3])), isShared)
		result = handOvers(lockers, duration)
	} else if call := calls(words[0], words[1])[words[2]]; call != nil {
		result = speed(call, must(strconv.Atoi(words[3])), duration)
	} else {
		log.Fatal("name kvd or etcd, and put, get, lock-shared or lock-separate")
	}
	fmt.Printf("%s\n", must(json.Marshal(result)))
}

func open(endpoints string) *kvd.Client {
	return must(kvd.Open(ctx, kvd.Options{Endpoints: strings.Split(endpoints, ",")}))
}

func calls(store, endpoints string) map[string]func(key string) {
	switch store {
	case "kvd":
		client := open(endpoints)
		return map[string]func(string){
			"get": func(key string) { must(client.Get(ctx, key)) },
			"put": func(key string) { must(client.Put(ctx, key, []byte(value))) },
		}
	case "etcd":
		client := must(etcd.New(etcd.Config{Endpoints: strings.Split(endpoints, ",")}))
		return map[string]func(string){
			"get": func(key string) { _ = must(client.Get(ctx, key)).Kvs[0] },
			"put": func(key string) { must(client.Put(ctx, key, value)) },
		}
	}
	return nil
}

func speed(call func(key string), callers int, duration time.Duration) map[string]any {
	once := func() { call("bench/" + strconv.Itoa(rand.N(keys))) }
	for range 20 { // These connect.
		once()
	}
	var operations atomic.Int64
	var running sync.WaitGroup
	began := time.Now()
	for range callers {
		running.Go(func() {
			for time.Since(began) < duration {
				once()
				operations.Add(1)
			}
		})
	}
	running.Wait()
	return map[string]any{"operations": operations.Load(), "seconds": time.Since(began).Seconds()}
}

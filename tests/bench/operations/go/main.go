// The load for Go and for the Redis port. ../README.md has the protocol that it speaks.
//
//	load kvd|etcd|valkey|port ENDPOINTS
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// calls has a function for each operation. Its argument is the number of the call, from 0.
type calls map[string]func(number int)

var ctx = context.Background()

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect[T comparable](got, want T) {
	if got != want {
		log.Panicf("a call has returned %v in place of %v", got, want)
	}
}

func connect(store string, endpoints []string) calls {
	switch store {
	case "kvd":
		return kvdCalls(endpoints)
	case "etcd":
		return etcdCalls(endpoints[0])
	default:
		return redisCalls(endpoints[0], store == "valkey")
	}
}

func repeat(call func(int), count, callers int) {
	var begun atomic.Int64
	var running sync.WaitGroup
	for range callers {
		running.Go(func() {
			for number := int(begun.Add(1)); number <= count; number = int(begun.Add(1)) {
				call(number - 1)
			}
		})
	}
	running.Wait()
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: load kvd|etcd|valkey|port ENDPOINTS")
	}
	all := connect(os.Args[1], strings.Split(os.Args[2], ","))
	fmt.Println(strings.Join(slices.Sorted(maps.Keys(all)), " "))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var name string
		var count, callers int
		must(fmt.Sscan(lines.Text(), &name, &count, &callers))
		repeat(all[name], count, callers)
		fmt.Println("done")
	}
}

//go:build bench

// One turn of the benchmark. The script tests/clients/go/bench has its arguments. The build tag
// keeps etcd's client out of all other builds.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	kvd "git.example.org/kvd.git/client/go"
)

var ctx = context.Background()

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
	} else {
		log.Fatal("name kvd or etcd, and lock-shared or lock-separate")
	}
	fmt.Printf("%s\n", must(json.Marshal(result)))
}

func open(endpoints string) *kvd.Client {
	return must(kvd.Open(ctx, kvd.Options{Endpoints: strings.Split(endpoints, ",")}))
}

// The writes of redis_port.py, for any server of RESP. Each connection sends a batch of commands, and
// the next batch when all of it is answered. Prints the operations, the seconds, and the median and
// the 99th percentile of a batch's milliseconds. Any reply but the expected one ends it with 1.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"net"
	"runtime"
	"sort"
	"strconv"
	"sync"
	"time"
)

var (
	address     = flag.String("address", "", "HOST:PORT")
	command     = flag.String("command", "set", "set: random keys; fill: every key once; incr: one key")
	connections = flag.Int("connections", 64, "")
	pipeline    = flag.Int("pipeline", 1, "commands in a batch")
	keys        = flag.Int("keys", 100000, "named as by redis-benchmark")
	seconds     = flag.Float64("seconds", 1, "not for fill")
	waits       = flag.Bool("wait", false, "end each batch with WAIT 1")
)

const valueBytes = 100

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func appendSet(batch []byte, key int, value []byte) []byte {
	batch = append(batch, "*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000000"...)
	for at := len(batch) - 1; key > 0; at, key = at-1, key/10 {
		batch[at] += byte(key % 10)
	}
	batch = strconv.AppendInt(append(batch, "\r\n$"...), int64(len(value)), 10)
	return append(append(append(batch, "\r\n"...), value...), "\r\n"...)
}

// A reply is good if it is OK or a number above 0.
func await(replies *bufio.Reader) {
	line, err := replies.ReadSlice('\n')
	must(err)
	if string(line) != "+OK\r\n" && (line[0] != ':' || line[1] < '1') {
		log.Fatalf("the server answered %q", line)
	}
}

func run(link net.Conn, number int, letters []byte, end time.Time) (done int, took []time.Duration) {
	random := rand.New(rand.NewSource(end.UnixNano() + int64(number)))
	replies := bufio.NewReader(link)
	var batch []byte
	for unfilled := number; ; {
		began := time.Now()
		if *command != "fill" && began.After(end) || *command == "fill" && unfilled >= *keys {
			return done, took
		}
		batch = batch[:0]
		for i := 0; i < *pipeline; i++ {
			value := letters[random.Intn(len(letters)-valueBytes):][:valueBytes]
			switch *command {
			case "set":
				batch = appendSet(batch, random.Intn(*keys), value)
			case "fill":
				batch = appendSet(batch, unfilled%*keys, value)
				unfilled += *connections
			case "incr":
				batch = append(batch, "*2\r\n$4\r\nINCR\r\n$7\r\ncounter\r\n"...)
			default:
				log.Fatalf("there is no command %q", *command)
			}
		}
		expected := *pipeline
		if *waits {
			batch = append(batch, "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n"...)
			expected++
		}
		_, err := link.Write(batch)
		must(err)
		for ; expected > 0; expected-- {
			await(replies)
		}
		done += *pipeline
		took = append(took, time.Since(began))
	}
}

func main() {
	flag.Parse()
	runtime.GOMAXPROCS(1) // As redis-benchmark. Threads that look for work take CPU from the servers.
	letters, random := make([]byte, 1<<20), rand.New(rand.NewSource(1))
	for i := range letters {
		letters[i] = byte('a' + random.Uint32()%26)
	}
	links := make([]net.Conn, *connections)
	for i := range links {
		link, err := net.Dial("tcp", *address)
		must(err)
		links[i] = link
	}

	var group sync.WaitGroup
	var lock sync.Mutex
	var all []time.Duration
	operations, began := 0, time.Now()
	end := began.Add(time.Duration(*seconds * float64(time.Second)))
	for i, link := range links {
		must(link.SetDeadline(end.Add(10 * time.Minute)))
		group.Add(1)
		go func(i int, link net.Conn) {
			defer group.Done()
			done, took := run(link, i, letters, end)
			lock.Lock()
			defer lock.Unlock()
			operations += done
			all = append(all, took...)
		}(i, link)
	}
	group.Wait()
	elapsed := time.Since(began)
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	fmt.Println(operations, elapsed.Seconds(), all[len(all)/2].Seconds()*1e3,
		all[len(all)*99/100].Seconds()*1e3)
}

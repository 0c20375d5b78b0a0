// The load of redis_port.py and redis_collections.py, for any server of RESP. Its input is a cycle
// in JSON: a list of steps, each a list of commands, each a list of words in base64. Every
// connection repeats the cycle, with one round trip for each step. Prints the cycles, the seconds,
// and the median and the 99th percentile of a cycle's milliseconds. An error or a null as a reply
// ends it with 1.
//
// A word may have one of these:
//
//	<random>  twelve digits, below -range
//	<own>     a name for this run of the cycle
//	<text>    as many random letters as -text says
//	<reply>   the second element of the last reply that was an array
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net"
	"os"
	"regexp"
	"runtime"
	"sort"
	"strconv"
	"strings"
	"time"
)

var (
	addresses   = flag.String("addresses", "", "HOST:PORT,...")
	connections = flag.Int("connections", 48, "")
	seconds     = flag.Float64("seconds", 1, "")
	numbers     = flag.Int("range", 1, "")
	textBytes   = flag.Int("text", 100, "")

	placeholder = regexp.MustCompile("<(random|own|text|reply)>")
	letters     = make([]byte, 1<<20)
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type word struct{ before, placeholder, after []byte }

func (w *word) UnmarshalJSON(text []byte) error {
	err := json.Unmarshal(text, &w.before)
	if w.placeholder = placeholder.Find(w.before); w.placeholder != nil {
		w.before, w.after, _ = bytes.Cut(w.before, w.placeholder)
	}
	return err
}

type connection struct {
	link            net.Conn
	replies         *bufio.Reader
	out, own, reply []byte
}

func (c *connection) fill(w word) []byte {
	switch string(w.placeholder) {
	case "<random>":
		return fmt.Appendf(nil, "%012d", rand.Intn(*numbers))
	case "<own>":
		return c.own
	case "<text>":
		return letters[rand.Intn(len(letters)-*textBytes):][:*textBytes]
	case "<reply>":
		return c.reply
	}
	return nil
}

func appendLength(out []byte, kind byte, length int) []byte {
	return append(strconv.AppendInt(append(out, kind), int64(length), 10), "\r\n"...)
}

func (c *connection) send(step [][]word) {
	c.out = c.out[:0]
	for _, command := range step {
		c.out = appendLength(c.out, '*', len(command))
		for _, w := range command {
			middle := c.fill(w)
			c.out = appendLength(c.out, '$', len(w.before)+len(middle)+len(w.after))
			for _, piece := range [][]byte{w.before, middle, w.after, []byte("\r\n")} {
				c.out = append(c.out, piece...)
			}
		}
	}
	_, err := c.link.Write(c.out)
	must(err)
}

// read returns the next reply if it is a string.
func (c *connection) read() []byte {
	line, err := c.replies.ReadSlice('\n')
	must(err)
	if line[0] == '-' || line[1] == '-' { // BullMQ's scripts fail with negative numbers.
		log.Fatalf("the server answered %q to %q", line, c.out)
	}
	if line[0] != '$' && line[0] != '*' {
		return nil
	}
	length, err := strconv.Atoi(string(line[1 : len(line)-2]))
	must(err)
	if line[0] == '$' {
		bulk := make([]byte, length+2)
		_, err := io.ReadFull(c.replies, bulk)
		must(err)
		return bulk[:length]
	}
	for i := 0; i < length; i++ {
		if element := c.read(); i == 1 {
			c.reply = element
		}
	}
	return nil
}

func (c *connection) repeat(cycle [][][]word, end time.Time) (took []time.Duration) {
	must(c.link.SetDeadline(end.Add(2 * time.Minute)))
	for began := time.Now(); len(took) == 0 || began.Before(end); began = time.Now() {
		c.own = strconv.AppendUint(c.own[:0], rand.Uint64(), 16)
		for _, step := range cycle {
			c.send(step)
			for range step {
				c.read()
			}
		}
		took = append(took, time.Since(began))
	}
	return took
}

func main() {
	flag.Parse()
	runtime.GOMAXPROCS(1) // Threads that look for work take CPU from the servers.
	var cycle [][][]word
	must(json.NewDecoder(os.Stdin).Decode(&cycle))
	for i := range letters {
		letters[i] = byte('a' + rand.Intn(26))
	}
	servers, all := strings.Split(*addresses, ","), make([]connection, *connections)
	for i := range all {
		link, err := net.Dial("tcp", servers[i%len(servers)])
		must(err)
		all[i] = connection{link: link, replies: bufio.NewReader(link)}
	}
	results, began := make(chan []time.Duration), time.Now()
	end := began.Add(time.Duration(*seconds * float64(time.Second)))
	for i := range all {
		go func(c *connection) { results <- c.repeat(cycle, end) }(&all[i])
	}
	var took []time.Duration
	for range all {
		took = append(took, <-results...)
	}
	elapsed := time.Since(began)
	sort.Slice(took, func(a, b int) bool { return took[a] < took[b] })
	fmt.Println(len(took), elapsed.Seconds(), took[len(took)/2].Seconds()*1e3,
		took[len(took)*99/100].Seconds()*1e3)
}

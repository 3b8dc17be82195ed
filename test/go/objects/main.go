// The benchmark's load through etcd's Go client: the requests that Kubernetes makes of its store. It reads the name of
// a step from each line of its input, runs the step, and answers with a line of JSON.
// bench/against/objects/steps.ts describes the steps.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"log"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

type outcome struct {
	Units   int     `json:"units"`
	Seconds float64 `json:"seconds"`
	// The milliseconds that each write took.
	Times []float64 `json:"times,omitempty"`
}

func main() {
	log.SetFlags(0)
	var work shape
	endpoint := flag.String("endpoint", "", "the member that gets all requests")
	flag.StringVar(&work.prefix, "prefix", "", "of all keys")
	flag.IntVar(&work.objects, "objects", 0, "how many objects there are")
	flag.IntVar(&work.valueBytes, "value-bytes", 0, "the size of an object")
	flag.IntVar(&work.writers, "writers", 0, "how many writes are in flight")
	flag.Int64Var(&work.pageSize, "page-size", 0, "how many objects a page has")
	flag.DurationVar(&work.duration, "duration", 0, "for how long reads are repeated")
	flag.Parse()

	client, err := clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}, Logger: zap.NewNop()})
	check(err)
	steps := newLoad(client, work).steps()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		step, exists := steps[input.Text()]
		if !exists {
			log.Fatalf("there is no step %q", input.Text())
		}
		start := time.Now()
		result := step()
		result.Seconds = time.Since(start).Seconds()
		check(json.NewEncoder(os.Stdout).Encode(result))
	}
}

// After any failure the figures would mean nothing, so the program ends.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

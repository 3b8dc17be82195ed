// Sends the traffic of etcd's robustness tests to a cluster until standard input is closed, and has etcd's validator
// judge what the clients saw. The members and their faults are in test/programs/robustness.ts.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/traffic"
)

var mixes = map[string]traffic.Traffic{
	"EtcdPut":                traffic.EtcdPut,
	"EtcdPutDeleteLease":     traffic.EtcdPutDeleteLease,
	"Kubernetes":             traffic.Kubernetes,
	"KubernetesCreateDelete": traffic.KubernetesCreateDelete,
}

var (
	mixName = flag.String("traffic", "EtcdPutDeleteLease", "etcd's name for the mix of requests")
	timeout = flag.Duration("timeout", 3*time.Minute, "after which a validation counts as failed")
)

func main() {
	flag.Parse()
	if err := run(flag.Args()); err != nil {
		fmt.Println("Error:", err)
		os.Exit(1)
	}
}

func run(endpoints []string) error {
	mix, isKnown := mixes[*mixName]
	if !isKnown || len(endpoints) == 0 {
		return errors.New("usage: robustness [-traffic NAME] [-timeout DURATION] ENDPOINT...; main.go has the names")
	}
	finish := make(chan struct{})
	go func() {
		defer close(finish)
		io.Copy(io.Discard, os.Stdin)
	}()
	reports, err := record(mix, endpoints, finish)
	if err != nil {
		return fmt.Errorf("recording: %w", err)
	}
	return judge(mix, reports)
}

// Package goclient runs etcd's Go client against a cluster that `main.ts` starts.
package goclient

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// How long a test waits, also on a busy machine.
const waitLimit = 3 * time.Minute

func endpoints() []string { return strings.Split(os.Getenv("ENDPOINTS"), ",") }

func config(endpoints ...string) clientv3.Config {
	return clientv3.Config{Endpoints: endpoints, DialTimeout: waitLimit, Logger: zap.NewNop()}
}

// connect returns a client of the given members, or of all.
func connect(t *testing.T, members ...string) *clientv3.Client {
	t.Helper()
	if len(members) == 0 {
		members = endpoints()
	}
	client, err := clientv3.New(config(members...))
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func limitedContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), waitLimit)
	t.Cleanup(cancel)
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, actual, expected T) {
	t.Helper()
	if actual != expected {
		t.Fatalf("%s: %v instead of %v", what, actual, expected)
	}
}

// receive returns what a channel delivers next.
func receive[T any](t *testing.T, what string, from <-chan T) T {
	t.Helper()
	select {
	case value, isOpen := <-from:
		if !isOpen {
			t.Fatalf("%s: the channel is closed", what)
		}
		return value
	case <-time.After(waitLimit):
		t.Fatalf("%s: nothing arrived", what)
	}
	panic("unreachable")
}

// closed waits until a channel is closed.
func closed[T any](t *testing.T, what string, channel <-chan T) {
	t.Helper()
	timeout := time.After(waitLimit)
	for {
		select {
		case _, isOpen := <-channel:
			if !isOpen {
				return
			}
		case <-timeout:
			t.Fatalf("%s: the channel stays open", what)
		}
	}
}

// order asks the program that started the cluster to do something: `leader`, `kill N` or `start N`, which
// first stops the member in order if it runs.
func order(t *testing.T, format string, args ...any) string {
	t.Helper()
	response, err := http.Post(os.Getenv("ORDERS"), "text/plain", strings.NewReader(fmt.Sprintf(format, args...)))
	must(t, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	must(t, err)
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", fmt.Sprintf(format, args...), answer)
	}
	return string(answer)
}

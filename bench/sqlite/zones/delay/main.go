// A TCP proxy on loopback that puts a distance between processes. It is in Go, because the timers of Node.js cannot
// wait for less than a millisecond. Arguments: the delay in each direction, such as 500us, and then pairs of ports: one
// to listen on, and one to connect to.
package main

import (
	"bytes"
	"fmt"
	"log"
	"net"
	"os"
	"syscall"
	"time"
)

type packet struct {
	content []byte
	dueAt   time.Time
}

func receive(from net.Conn, delay time.Duration, packets chan<- packet) {
	defer close(packets)
	buffer := make([]byte, 64<<10)
	for {
		length, err := from.Read(buffer)
		if err != nil {
			return
		}
		packets <- packet{bytes.Clone(buffer[:length]), time.Now().Add(delay)}
	}
}

func carry(from, to net.Conn, delay time.Duration) {
	defer to.Close()
	packets := make(chan packet, 1024)
	go receive(from, delay, packets)
	for next := range packets {
		// Go's own timers round up to a millisecond when the process is idle. A signal can end this sleep early.
		for left := time.Until(next.dueAt); left > 0; left = time.Until(next.dueAt) {
			span := syscall.NsecToTimespec(left.Nanoseconds())
			_ = syscall.Nanosleep(&span, nil)
		}
		if _, err := to.Write(next.content); err != nil {
			from.Close()
		}
	}
}

func serve(listener net.Listener, target string, delay time.Duration) {
	for {
		near, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		far, err := net.Dial("tcp", target)
		if err != nil {
			// Its server has not started yet, and the client will try again.
			near.Close()
			continue
		}
		go carry(near, far, delay)
		go carry(far, near, delay)
	}
}

func main() {
	delay, err := time.ParseDuration(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	for ports := os.Args[2:]; len(ports) >= 2; ports = ports[2:] {
		listener, err := net.Listen("tcp", "127.0.0.1:"+ports[0])
		if err != nil {
			log.Fatal(err)
		}
		go serve(listener, "127.0.0.1:"+ports[1], delay)
	}
	fmt.Println("ready")
	select {}
}

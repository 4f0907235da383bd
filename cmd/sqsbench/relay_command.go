package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"strings"
	"time"

	"sqsd/cmd/internal/relay"
)

func relayCommand(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("sqsbench relay", flag.ContinueOnError)
	routes := flags.String("routes", "", "comma-separated `listen=target` pairs of host:port addresses")
	delay := flags.Duration("delay", time.Millisecond, "how long to hold bytes in each direction")
	if err := parse(flags, args); err != nil {
		return err
	}

	switch {
	case *routes == "":
		return errors.New("-routes is empty, want listen=target, such as 127.0.0.1:8001=127.0.0.1:7001")
	case *delay < 0:
		return fmt.Errorf("-delay is %v, want 0 or more", *delay)
	}

	pairs := strings.Split(*routes, ",")
	failed := make(chan error, len(pairs))
	for _, pair := range pairs {
		address, target, _ := strings.Cut(strings.TrimSpace(pair), "=")
		if _, _, err := net.SplitHostPort(target); err != nil {
			return fmt.Errorf("-routes has %q, want listen=target with host:port on both sides", pair)
		}

		listener, err := net.Listen("tcp", address)
		if err != nil {
			return err
		}
		defer listener.Close()
		go func() { failed <- relay.Serve(listener, target, *delay) }()
	}

	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return nil
	}
}

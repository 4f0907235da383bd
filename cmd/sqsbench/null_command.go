package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"time"

	"sqsd/cmd/sqsbench/internal/null"
)

func nullCommand(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("sqsbench null", flag.ContinueOnError)
	listen := flags.String("listen", "127.0.0.1:9325", "`address` to listen on")
	wal := flags.String("wal", "", "write-ahead log `file`, truncated at startup; every send and delete is appended and synced\n"+
		"(group commit) before it is acknowledged")
	replicas := flags.Int("replicas", 0, "number of follower processes that replicate -wal to files beside it; writes wait for a quorum")
	follow := flags.String("follow", "", "run as a follower of the null server at this `address`")
	if err := parse(flags, args); err != nil {
		return err
	}

	if *wal == "" && (*replicas > 0 || *follow != "") {
		return errors.New("-replicas and -follow require -wal")
	}
	if *follow != "" {
		return null.Follow(*follow, *wal)
	}

	listener, err := net.Listen("tcp", *listen)
	if err != nil {
		return err
	}
	log, err := openLog(*wal, *replicas)
	if err != nil {
		return err
	}

	fmt.Fprintf(os.Stderr, "null server at http://%s\n", listener.Addr())
	return null.Serve(ctx, listener, log)
}

// openLog starts the followers and opens the log; it is nil if there is no path.
func openLog(path string, replicas int) (*null.Log, error) {
	if path == "" {
		return nil, nil
	}

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}

	var followers []net.Conn
	for i := range replicas {
		// A follower exits when its connection closes.
		follower := exec.Command(program, "null", "-follow", listener.Addr().String(), "-wal", fmt.Sprintf("%s.%d", path, i+1))
		follower.Stderr = os.Stderr
		if err := follower.Start(); err != nil {
			return nil, err
		}

		if err := listener.(*net.TCPListener).SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
			return nil, err
		}
		conn, err := listener.Accept()
		if err != nil {
			return nil, fmt.Errorf("follower %d: %w", i+1, err)
		}
		followers = append(followers, conn)
	}

	return null.OpenLog(path, followers...)
}

package null

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
)

// copies is a replicated file with two followers, each on a scripted file.
type copies struct {
	*replicated
	own       *scriptedFile
	followers [2]*scriptedFile
}

func newCopies() copies {
	c := copies{own: &scriptedFile{release: make(chan error)}}
	var conns []net.Conn
	for i := range c.followers {
		c.followers[i] = &scriptedFile{release: make(chan error)}
		leader, follower := net.Pipe()
		conns = append(conns, leader)
		go func() {
			_ = follow(follower, c.followers[i])
			follower.Close()
		}()
	}
	c.replicated = newReplicated(c.own, conns)
	return c
}

// put writes and syncs, and delivers the result asynchronously.
func (c copies) put(text string) chan error {
	done := make(chan error, 1)
	go func() {
		_, err := c.Write([]byte(text))
		done <- errors.Join(err, c.Sync())
	}()
	return done
}

func expectWaiting(t *testing.T, done chan error) {
	t.Helper()
	synctest.Wait()
	select {
	case err := <-done:
		t.Errorf("synced without a majority, error %v", err)
	default:
	}
}

func TestReplicatedSyncWaitsForQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCopies()
		for first, text := range []string{"one", "two"} {
			done := c.put(text)
			expectWaiting(t, done)
			c.own.release <- nil
			expectWaiting(t, done)
			c.followers[first].release <- nil
			if err := <-done; err != nil {
				t.Error(err)
			}
			c.followers[1-first].release <- nil
			synctest.Wait()
		}
		for _, f := range c.followers {
			if got := f.written.String(); got != "onetwo" {
				t.Errorf("a follower has %q", got)
			}
		}
		c.Close()
	})
}

func TestLostFollowerFailsInsteadOfHanging(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCopies()
		done := c.put("one")
		c.own.release <- nil
		expectWaiting(t, done)
		c.followers[0].release <- errors.New("disk on fire")
		if err := <-done; err == nil {
			t.Error("no error")
		}
		c.followers[1].release <- nil
		c.Close()
	})
}

func TestFollowerKeepsItsCopyInAFile(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	path := filepath.Join(t.TempDir(), "copy")
	ended := make(chan error)
	go func() { ended <- Follow(listener.Addr().String(), path) }()
	leader, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	log, err := OpenLog(filepath.Join(t.TempDir(), "log"), leader)
	if err != nil {
		t.Fatal(err)
	}
	newWorld(t, log).send("body of the message")
	if err := log.Close(); err != nil {
		t.Error(err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
	own, err := os.ReadFile(path)
	if err != nil || len(own) == 0 {
		t.Errorf("the copy has %q, %v", own, err)
	}
}

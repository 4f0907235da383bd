package null

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"os"
	"slices"
	"sync"
)

// replicated is a file that is replicated to followers. A sync needs a majority of all copies, including this one.
type replicated struct {
	file
	followers []net.Conn
	writes    int

	mu      sync.Mutex
	changed sync.Cond
	synced  []int // how many writes each follower has synced
	lost    error // the error of a failed follower
}

func newReplicated(f file, followers []net.Conn) *replicated {
	r := &replicated{file: f, followers: followers, synced: make([]int, len(followers))}
	r.changed.L = &r.mu
	for i := range followers {
		go r.listen(i)
	}
	return r
}

// Write sends b to the followers, with its length in front, before it writes to the file: all disks work at the same time.
func (r *replicated) Write(b []byte) (int, error) {
	r.writes++
	var length [4]byte
	binary.LittleEndian.PutUint32(length[:], uint32(len(b)))
	for _, f := range r.followers {
		frame := net.Buffers{length[:], b}
		if _, err := frame.WriteTo(f); err != nil {
			return 0, err
		}
	}
	return r.file.Write(b)
}

// Sync returns once a majority has what was written.
func (r *replicated) Sync() error {
	if err := r.file.Sync(); err != nil {
		return err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for !r.hasMajority() {
		if r.lost != nil {
			return r.lost
		}
		r.changed.Wait()
	}
	return nil
}

func (r *replicated) hasMajority() bool {
	copies := 1
	for _, n := range r.synced {
		if n == r.writes {
			copies++
		}
	}
	return copies > (1+len(r.followers))/2
}

// listen counts a follower's synced writes. The follower acknowledges each with one byte.
func (r *replicated) listen(i int) {
	answers := make([]byte, 64)
	for {
		n, err := r.followers[i].Read(answers)

		r.mu.Lock()
		r.synced[i] += n
		if err != nil {
			r.lost = err
		}
		r.mu.Unlock()

		r.changed.Signal()
		if err != nil {
			return
		}
	}
}

// Close disconnects the followers.
func (r *replicated) Close() error {
	for _, f := range r.followers {
		f.Close()
	}
	return r.file.Close()
}

// Follow connects to the leader at address, and copies its log to a file until the leader disconnects.
func Follow(address, path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()

	leader, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer leader.Close()
	return follow(leader, f)
}

func follow(leader io.ReadWriter, f file) error {
	in := bufio.NewReaderSize(leader, 1<<20)
	var length [4]byte
	var batch, answers []byte
	for {
		if _, err := io.ReadFull(in, length[:]); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}

		n := int(binary.LittleEndian.Uint32(length[:]))
		batch = slices.Grow(batch[:0], n)[:n]
		if _, err := io.ReadFull(in, batch); err != nil {
			return err
		}

		if _, err := f.Write(batch); err != nil {
			return err
		}
		answers = append(answers, 0)
		if in.Buffered() > 0 {
			continue // buffered writes share one sync
		}

		if err := f.Sync(); err != nil {
			return err
		}
		if _, err := leader.Write(answers); err != nil {
			return err
		}
		answers = answers[:0]
	}
}

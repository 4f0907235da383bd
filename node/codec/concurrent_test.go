package codec

import (
	"bytes"
	"sync"
	"testing"
)

type sharedRecord struct {
	flag   bool
	small  uint32
	signed int64
	word   uint64
	ids    []uint64
}

func (r *sharedRecord) Code(c *Coder) {
	c.Bool(&r.flag)
	c.Uint32(&r.small)
	c.Int(&r.signed)
	c.Word(&r.word)
	List(c, &r.ids, 1, Unbounded, ID)
}

// Under "make race", this test fails if an encoder writes to the record.
func TestAppendIsSafeForConcurrentUse(t *testing.T) {
	r := &sharedRecord{true, 1, -2, 3, []uint64{4, 5}}
	want := Append(nil, r)
	var encoders sync.WaitGroup
	for range 4 {
		encoders.Go(func() {
			if got := Append(nil, r); !bytes.Equal(got, want) {
				t.Errorf("got %x, want %x", got, want)
			}
		})
	}
	encoders.Wait()
}

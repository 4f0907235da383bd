package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"unsafe"

	"sqsd/wire"
)

// Decoding errors.
var (
	ErrShort   = errors.New("unexpected end of data")
	ErrTrailer = errors.New("unexpected trailing data")
	ErrNumber  = errors.New("invalid number")
	ErrOrder   = errors.New("keys are not sorted")
)

// Record is a value with a binary layout.
type Record interface {
	// Code passes the fields to c in order. It may assign to them only if [Coder.Reading]: goroutines encode shared records
	// concurrently, so even storing an unchanged value is a data race.
	Code(c *Coder)
}

// Coder writes or reads the fields of a record. After an error it reads zero values and keeps the error. Strings that it
// reads share the memory of the data.
type Coder struct {
	out     []byte
	in      string
	reading bool
	err     error
}

// Append writes a record behind dst. The Coder may be used again.
func (c *Coder) Append(dst []byte, r Record) []byte {
	*c = Coder{out: dst}
	r.Code(c)
	dst, c.out = c.out, nil
	return dst
}

// Read reads a record that data holds and nothing else. The Coder may be used again.
func (c *Coder) Read(data string, r Record) error {
	*c = Coder{in: data, reading: true}
	r.Code(c)
	if c.err == nil && c.in != "" {
		c.Fail(ErrTrailer)
	}
	return c.err
}

// Append writes a record behind dst.
func Append(dst []byte, r Record) []byte { return new(Coder).Append(dst, r) }

// Read reads a record that data holds and nothing else.
func Read(data []byte, r Record) error { return new(Coder).Read(string(data), r) }

// Borrow is like [Read] without the copy. The record's strings alias data, which must never change again, and each keeps all of it alive.
func Borrow(data []byte, r Record) error {
	return new(Coder).Read(unsafe.String(unsafe.SliceData(data), len(data)), r)
}

// Reading reports whether c decodes.
func (c *Coder) Reading() bool { return c.reading }

// Fail keeps the first error.
func (c *Coder) Fail(err error) {
	if c.err == nil {
		c.err = err
	}
	c.in = ""
}

// Format is the first byte of a record: the data format in which it got its layout.
func (c *Coder) Format(f byte) {
	got := f
	c.Byte(&got)
	if got != f && c.err == nil {
		c.Fail(fmt.Errorf("unknown format version %d", got))
	}
}

// FormatUpTo is Format for a record that has got another layout since: f is the format of the one that it has, at most newest.
func (c *Coder) FormatUpTo(f *byte, newest byte) {
	if c.Byte(f); (*f == 0 || *f > newest) && c.err == nil {
		c.Fail(fmt.Errorf("unknown format version %d", *f))
	}
}

func (c *Coder) take(n int) string {
	if n > len(c.in) {
		c.Fail(ErrShort)
		return ""
	}
	s := c.in[:n]
	c.in = c.in[n:]
	return s
}

// Byte is one byte.
func (c *Coder) Byte(v *byte) {
	if !c.reading {
		c.out = append(c.out, *v)
		return
	}
	*v = 0
	if s := c.take(1); s != "" {
		*v = s[0]
	}
}

// Bool is one byte, 0 or 1.
func (c *Coder) Bool(v *bool) {
	b := byte(0)
	if *v {
		b = 1
	}
	if c.Byte(&b); b > 1 {
		c.Fail(ErrNumber)
	}
	if c.reading {
		*v = b == 1
	}
}

// Fixed is as many bytes as v has.
func (c *Coder) Fixed(v []byte) {
	if !c.reading {
		c.out = append(c.out, v...)
		return
	}
	copy(v, c.take(len(v)))
}

// Word is a number in 8 bytes, for numbers that are random.
func (c *Coder) Word(v *uint64) {
	if !c.reading {
		c.out = binary.BigEndian.AppendUint64(c.out, *v)
		return
	}
	var b [8]byte
	c.Fixed(b[:])
	*v = binary.BigEndian.Uint64(b[:])
}

// Uint is a number in its shortest form.
func (c *Coder) Uint(v *uint64) {
	if !c.reading {
		c.out = binary.AppendUvarint(c.out, *v)
		return
	}
	*v = c.uvarint()
}

func (c *Coder) uvarint() uint64 {
	var v uint64
	for i := 0; i < len(c.in) && i < binary.MaxVarintLen64; i++ {
		b := c.in[i]
		v |= uint64(b&0x7f) << (7 * i)
		if b < 0x80 {
			if i > 0 && b == 0 || i == binary.MaxVarintLen64-1 && b > 1 {
				break
			}
			c.in = c.in[i+1:]
			return v
		}
	}
	c.Fail(ErrNumber)
	return 0
}

// Uint32 is a number in its shortest form.
func (c *Coder) Uint32(v *uint32) {
	n := uint64(*v)
	if c.Uint(&n); n > math.MaxUint32 {
		c.Fail(ErrNumber)
		n = 0
	}
	if c.reading {
		*v = uint32(n)
	}
}

// Int is a number that may be negative, in its shortest form.
func (c *Coder) Int(v *int64) {
	n := uint64(*v)<<1 ^ uint64(*v>>63)
	if c.Uint(&n); c.reading {
		*v = int64(n>>1) ^ -int64(n&1)
	}
}

// Time is a point in time.
func (c *Coder) Time(v *wire.Time) { c.Int((*int64)(v)) }

// String is a length and so many bytes.
func (c *Coder) String(v *string) {
	if !c.reading {
		c.out = append(binary.AppendUvarint(c.out, uint64(len(*v))), *v...)
		return
	}
	n := c.uvarint()
	if n > uint64(len(c.in)) {
		c.Fail(ErrShort)
		n = 0
	}
	*v = c.take(int(n))
}

// Rest is all that follows.
func (c *Coder) Rest(v *string) {
	if !c.reading {
		c.out = append(c.out, *v...)
		return
	}
	*v = c.take(len(c.in))
}

// List is a list of at most most elements, each of which takes at least least bytes. An empty one is read as nil.
func List[S ~[]E, E any](c *Coder, list *S, least, most int, element func(*Coder, *E)) {
	n := uint64(len(*list))
	c.Uint(&n)
	if c.reading {
		switch *list = nil; {
		case n > uint64(len(c.in)/least):
			c.Fail(ErrShort)
		case n > uint64(most):
			c.Fail(ErrNumber)
		case n > 0:
			*list = make(S, n)
		}
	}
	for i := range *list {
		element(c, &(*list)[i])
	}
}

// Unbounded is the limit of a [List] whose length only the size of its record bounds.
const Unbounded = math.MaxInt

// Uints codes several numbers, each like [Coder.Uint].
func (c *Coder) Uints(numbers ...*uint64) {
	for _, n := range numbers {
		c.Uint(n)
	}
}

// ID codes an identifier like [Coder.Uint].
func ID[T ~uint64](c *Coder, id *T) {
	raw := uint64(*id)
	if c.Uint(&raw); c.reading {
		*id = T(raw)
	}
}

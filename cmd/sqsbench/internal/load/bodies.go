package load

import (
	"crypto/rand"
	"encoding/base64"
	"strconv"
	"sync"
	"sync/atomic"
)

// randomText is far larger than any window in which a server compresses, so bodies cut from it in turn do not compress against each other.
var randomText = sync.OnceValue(func() string {
	random := make([]byte, 12<<20)
	rand.Read(random)
	return base64.StdEncoding.EncodeToString(random)
})

// Bodies returns the workload's bodies, one after another.
func (c *Config) Bodies() string {
	if !c.Documents {
		return randomText()
	}
	text := []byte(randomText())
	for rest := text; len(rest) >= c.Body; rest = rest[c.Body:] {
		makeDocument(rest[:c.Body])
	}
	return string(text)
}

// makeDocument turns random text into a JSON object with short strings, unless it is too short for that. Their lengths vary, because a
// regular pattern would flatter the server's branch prediction.
func makeDocument(text []byte) {
	const longestMember = 40
	at := copy(text, `{"id":"`)
	for n := int64(0); at+longestMember < len(text); n++ {
		at += 1 + int(text[at]%16)
		at = len(append(strconv.AppendInt(append(text[:at], `","field`...), n, 10), `":"`...))
	}
	copy(text[max(0, len(text)-2):], `"}`)
}

// bodies hands out message bodies. It is safe for concurrent use.
type bodies struct {
	text  string
	size  int
	taken atomic.Int64
}

func newBodies(c *Config) *bodies { return &bodies{text: c.Bodies(), size: c.Body} }

func (b *bodies) next() string {
	n := int(b.taken.Add(1) % int64(len(b.text)/b.size))
	return b.text[n*b.size:][:b.size]
}

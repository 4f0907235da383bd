package encrypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"sqsd/node/codec"
	"sqsd/wire"
)

// content is the encrypted part of a message.
type content struct {
	attributes wire.MessageAttributes
	body       string
}

// Code implements codec.Record.
func (m *content) Code(c *codec.Coder) {
	c.Attributes(&m.attributes)
	c.Rest(&m.body)
}

const (
	saltLength = 16
	// overhead covers the fixed parts of an encrypted body.
	overhead = 48
)

// nonce may be the same for all messages, because no two have the same key.
var nonce [12]byte

// cipher returns the cipher for the message with the given salt.
func (k *key) cipher(salt string) cipher.AEAD {
	subkey := k.derive("message", salt)
	block, _ := aes.NewCipher(subkey[:]) // the length is right
	aead, _ := cipher.NewGCM(block)
	return aead
}

// encrypt encrypts a message in place.
func (c choice) encrypt(o *wire.NewMessage, fifo bool) {
	k := c.active
	head := wire.EncryptedHeader{Size: wire.ContentSize(o)}
	if fifo && isDeduplicatedByContent(o) {
		head.ContentID = c.dedup.contentID(o.MessageBody)
		if o.MessageDeduplicationID != "" { // a plain hash would let an attacker confirm a guessed body
			o.MessageDeduplicationID = head.ContentID
		}
	}

	var salt [saltLength]byte
	rand.Read(salt[:])
	b := make([]byte, 0, head.Size+len(head.ContentID)+overhead+8*len(o.MessageAttributes))
	b = append(append(head.Append(b), k.id...), salt[:]...)
	ahead := len(b)

	b = codec.Append(b, &content{o.MessageAttributes, o.MessageBody})
	b = k.cipher(string(salt[:])).Seal(b[:ahead], nonce[:], b[ahead:], b[:ahead])
	o.MessageBody = unsafe.String(&b[0], len(b)) // nothing else refers to b
	o.MessageAttributes = nil
}

// decrypt decrypts a message in place. It leaves an unencrypted message unchanged.
func (r *ring) decrypt(m *wire.Message) *wire.Error {
	head, rest, sealed := wire.ParseEncryptedHeader(m.Body)
	if !sealed {
		return nil
	}

	c, err := r.content(m.Body, rest)
	if err != nil {
		return wire.ReasonUndecryptable.Err(m.MessageID, err)
	}

	m.Body, m.MessageAttributes = c.body, c.attributes
	if id, _ := m.Attributes.Get(dedupID); id != "" && id == head.ContentID {
		m.Attributes = m.Attributes.With(dedupID, contentID(c.body))
	}
	return nil
}

const dedupID = "MessageDeduplicationId"

var errCorrupt = errors.New("it is corrupt or has been tampered with")

// content decrypts a body. rest is the part after its header.
func (r *ring) content(body, rest string) (c content, err error) {
	if len(rest) < idLength+saltLength {
		return c, errCorrupt
	}

	id, salt := rest[:idLength], rest[idLength:idLength+saltLength]
	k := r.find(id)
	if k == nil {
		return c, fmt.Errorf("it is encrypted with key %x, which is not in this node's --encryption-keys file", id)
	}

	b := []byte(body)
	ahead := len(body) - len(rest) + idLength + saltLength
	plain, err := k.cipher(salt).Open(b[ahead:ahead], nonce[:], b[ahead:], b[:ahead])
	if err != nil {
		return c, errCorrupt
	}
	return c, codec.Borrow(plain, &c)
}

// find returns a key that is in the file, or that was there and is still the cluster's. It returns nil if there is none.
func (r *ring) find(id string) *key {
	for _, keys := range [][]*key{r.keys, r.chosen().all} {
		if i := slices.IndexFunc(keys, func(k *key) bool { return k.id == id }); i >= 0 {
			return keys[i]
		}
	}
	return nil
}

// missingKey returns the ID of a body's key if this node lacks it, and otherwise "".
func (r *ring) missingKey(body string) string {
	if _, rest, _ := wire.ParseEncryptedHeader(body); len(rest) < idLength || r.find(rest[:idLength]) != nil {
		return ""
	}
	return wire.EncryptionKeyID(body)
}

func isDeduplicatedByContent(m *wire.NewMessage) bool {
	return m.MessageDeduplicationID == "" || m.MessageDeduplicationID == contentID(m.MessageBody)
}

// contentID returns the content-based deduplication ID that clients see. [key.contentID] returns the one that queues store.
func contentID(body string) string {
	id, _ := wire.DeduplicationID(&wire.NewMessage{MessageBody: body}, true) // cannot fail with content-based deduplication
	return id
}

func (k *key) contentID(body string) string {
	id := k.derive("content", contentID(body))
	return base64.RawURLEncoding.EncodeToString(id[:16])
}

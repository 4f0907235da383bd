package wire

import "slices"

// SendRequest is a request that adds messages to a queue or a topic. Encryption, admission control and retry deduplication apply to
// exactly these requests, so every request that contains a [NewMessage] must implement it.
type SendRequest interface {
	Request
	// MapMessages returns a copy of the request with edit applied to each message, except batch entries that validation has rejected.
	// The copy shares the messages' attributes with the original: edit may replace them, but must not modify them in place.
	MapMessages(edit func(*NewMessage)) SendRequest
}

// IsSend reports whether req is a [SendRequest].
func IsSend(req Request) bool {
	_, ok := req.(SendRequest)
	return ok
}

// MapMessages implements [SendRequest].
func (r *SendMessageRequest) MapMessages(edit func(*NewMessage)) SendRequest {
	c := *r
	edit(&c.NewMessage)
	return &c
}

// MapMessages implements [SendRequest].
func (r *SendMessageBatchRequest) MapMessages(edit func(*NewMessage)) SendRequest {
	c := *r
	c.Entries = slices.Clone(r.Entries)
	for i := range c.Entries {
		if e := &c.Entries[i]; e.Err == nil { // a rejected entry's message never reaches the log
			edit(&e.NewMessage)
		}
	}
	return &c
}

// MapMessages implements [SendRequest].
func (r *PublishRequest) MapMessages(edit func(*NewMessage)) SendRequest {
	c := *r
	c.Entries = slices.Clone(r.Entries)
	for i := range c.Entries {
		edit(&c.Entries[i].NewMessage)
	}
	return &c
}

package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/dustin/go-humanize/english"
	"github.com/go-json-experiment/json"

	"sqsd/node/queue"
	"sqsd/wire"
)

// maxLine bounds a line, so that its record fits into a frame between nodes. JSON escaping expands a record, and releases up to 0.7.0
// stored some values that only the size of a request limited.
const maxLine = 14 << 20

// maxSealedBytes bounds an encrypted body. A topic's copy can have ten times the attributes of a send, and their encoded lengths take up to
// 8 bytes each.
const maxSealedBytes = wire.MaxEncryptedBytes + 8*wire.MaxPublishAttributes

// errIncomplete means that a backup is truncated.
var errIncomplete = errors.New("the backup is incomplete")

// Visitor receives the records of a backup in order. Any of its functions may be nil.
type Visitor struct {
	Header  func(Header) error
	Queue   func(*queue.BackupQueue) error
	Message func(*queue.BackupMessage) error
	Send    func(*queue.BackupSend) error
	Missing func(MissingShard)
	Lost    func(Lost)

	Topic        func(*queue.BackupTopic) error
	Subscription func(*queue.BackupSubscription) error
}

// Read passes all records of a backup to v and verifies the backup. The records are known to be intact only if Read returns nil.
func Read(in io.Reader, v Visitor) (Summary, error) {
	sum := sha256.New()
	end, err := read(in, v, sum)
	return end, cmp.Or(err, end.checkSum(sum))
}

// ReadHeader reads only the first record of a backup.
func ReadHeader(in io.Reader) (h Header, err error) {
	found := errors.New("found the header")
	_, err = Read(in, Visitor{Header: func(got Header) error { h = got; return found }})
	if errors.Is(err, found) {
		return h, nil
	}
	return h, err
}

// read is [Read], but leaves the checksum to its caller. It passes the lines that the checksum covers to sum.
func read(in io.Reader, v Visitor, sum io.Writer) (Summary, error) {
	lines := bufio.NewReaderSize(in, 64<<10)
	counted := Summary{}
	last := 0
	var raw []byte

	for n := 1; ; n++ {
		var err error
		if raw, err = readLine(lines, raw[:0]); err == io.EOF {
			return counted, errIncomplete
		}
		if n == 1 && err == nil && !bytes.HasPrefix(raw, []byte(`{"archive"`)) {
			return counted, errors.New("the file does not begin with a backup header: it is not an sqsd backup, " +
				"or another program has reformatted it")
		}

		var l line
		if err == nil {
			err = json.Unmarshal(raw, &l, json.RejectUnknownMembers(true))
		}
		if err != nil && len(raw) > 0 && !bytes.HasSuffix(raw, []byte("\n")) { // the backup is truncated within this line
			return counted, errIncomplete
		}

		kind := l.kind()
		if err == nil && (kind == 0 || kind < last || (kind == isHeader) != (n == 1)) {
			err = errors.New("the record is invalid or out of order")
		}

		if err == nil && l.End != nil {
			if err := checkEnd(lines, n); err != nil {
				return counted, err
			}
			return *l.End, l.End.check(counted)
		}

		if err == nil {
			err = v.visit(&l, &counted)
		}
		if err != nil {
			return counted, fmt.Errorf("line %d of the backup: %w", n, err)
		}

		sum.Write(raw)
		last = kind
	}
}

// checkEnd fails unless the input ends after line n. Only here can a decompressor report a wrong checksum.
func checkEnd(lines *bufio.Reader, n int) error {
	switch _, err := readLine(lines, nil); err {
	case io.EOF:
		return nil
	case errIncomplete:
		return err
	case nil:
		return fmt.Errorf("the backup ends on line %d, but more data follows: remove that data, or pass one backup at a time", n)
	default:
		return fmt.Errorf("the backup is corrupt, or other data follows it: %w", err)
	}
}

// readLine returns the next non-empty line. It normalizes trailing white space to "\n", so that the checksum survives an editor's change
// of line endings. The last line may be unterminated. raw is an empty buffer to reuse.
func readLine(r *bufio.Reader, raw []byte) ([]byte, error) {
	for {
		part, err := r.ReadSlice('\n')
		raw = append(raw, part...)
		switch {
		case len(raw) > maxLine:
			return nil, fmt.Errorf("the line is longer than %d bytes", maxLine)
		case errors.Is(err, io.ErrUnexpectedEOF):
			return nil, errIncomplete
		case err == bufio.ErrBufferFull:
			continue
		}

		raw = bytes.TrimRight(raw, " \t\r\n")
		switch {
		case len(raw) > 0 && err == nil:
			return append(raw, '\n'), nil
		case len(raw) > 0 && err == io.EOF:
			return raw, nil
		case err != nil:
			return nil, err
		}
	}
}

// Records must appear in ascending order of these kinds.
const (
	isHeader = iota + 1
	isQueue
	isMessage
	isLost
	isEnd
)

func (l *line) kind() (kind int) {
	for _, field := range []struct {
		isSet bool
		kind  int
	}{
		{l.Archive != nil, isHeader}, {l.Queue != nil, isQueue}, {l.Message != nil, isMessage}, {l.Send != nil, isMessage},
		{l.Missing != nil, isLost}, {l.Lost != nil, isLost}, {l.End != nil, isEnd}, {l.Topic != nil, isQueue},
		{l.Subscription != nil, isQueue},
	} {
		if field.isSet && kind > 0 {
			return 0
		} else if field.isSet {
			kind = field.kind
		}
	}
	return kind
}

func (v *Visitor) visit(l *line, counted *Summary) error {
	switch {
	case l.Archive != nil && (l.Archive.Format < firstFormat || l.Archive.Format > newestFormat):
		return fmt.Errorf("unknown backup format %d: use a newer sqsd", l.Archive.Format)
	case l.Archive != nil && v.Header != nil:
		return v.Header(*l.Archive)
	case l.Queue != nil:
		counted.Queues++
		if v.Queue != nil {
			return v.Queue(l.Queue)
		}
	case l.Topic != nil && v.Topic != nil:
		return v.Topic(l.Topic)
	case l.Subscription != nil && v.Subscription != nil:
		return v.Subscription(l.Subscription)
	case l.Message != nil:
		counted.Messages++
		if err := check(l.Message); err != nil || v.Message == nil {
			return err
		}
		return v.Message(l.Message)
	case l.Send != nil:
		if err := checkSend(l.Send); err != nil || v.Send == nil {
			return err
		}
		return v.Send(l.Send)
	case l.Missing != nil:
		counted.Missing++
		if v.Missing != nil {
			v.Missing(*l.Missing)
		}
	case l.Lost != nil:
		counted.Lost += l.Lost.Messages
		if v.Lost != nil {
			v.Lost(*l.Lost)
		}
	}
	return nil
}

// check rejects a message that SendMessage would not have accepted.
func check(a *queue.BackupMessage) error {
	send := sendRequest(a)
	if a.Sealed != nil {
		if _, _, ok := wire.ParseEncryptedHeader(string(a.Sealed)); !ok || len(a.Sealed) > maxSealedBytes {
			return fmt.Errorf("message %s: the encrypted body is malformed", a.ID)
		}
		send.MessageBody = "sealed" // the plaintext was validated when it was sent
	}

	if err := wire.ValidateStored(send); err != nil {
		return fmt.Errorf("message %s: %s", a.ID, err.Text)
	}
	return nil
}

// checkSend rejects a deduplication ID that SendMessage would not have accepted.
func checkSend(s *queue.BackupSend) error {
	return check(&queue.BackupMessage{
		Queue: "any.fifo", ID: s.MessageID, Group: cmp.Or(s.Group, "any"), DeduplicationID: s.DeduplicationID, Body: "any",
	})
}

// sendRequest reconstructs the SendMessage request for a message.
func sendRequest(a *queue.BackupMessage) *wire.SendMessageRequest {
	send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{QueueURL: a.Queue, Name: a.Queue}}
	send.MessageBody = a.Body
	send.MessageAttributes = a.Attributes
	send.MessageSystemAttributes = a.System
	send.MessageGroupID = a.Group
	send.MessageDeduplicationID = a.DeduplicationID
	return send
}

func (s Summary) checkSum(sum hash.Hash) error {
	if got := hex.EncodeToString(sum.Sum(nil)); got != s.SHA256 {
		return fmt.Errorf("the backup is corrupt: its last line declares the SHA-256 checksum %q, but its content has %q", s.SHA256, got)
	}
	return nil
}

// check compares the counts.
func (s Summary) check(counted Summary) error {
	counted.SHA256 = s.SHA256
	if s != counted {
		return fmt.Errorf("the backup is corrupt: its last line declares %s, but it contains %s", s.counts(), counted.counts())
	}
	return nil
}

func (s Summary) counts() string {
	return fmt.Sprintf("%s, %s, %s and %s", english.Plural(s.Queues, "queue", ""), english.Plural(s.Messages, "message", ""),
		english.Plural(s.Lost, "lost message", ""), english.Plural(s.Missing, "missing shard", ""))
}

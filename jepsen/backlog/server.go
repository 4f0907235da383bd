//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"

	"sqsd/jepsen/internal/testbed"
	"sqsd/wire"
)

const serverClients, batchSize = 16, 10

// server is a single node with one queue.
type server struct {
	testbed.Cluster
	queue  string
	client http.Client
}

// start starts the node in a new directory below parent. The caller must call Close, also after an error.
func (s *server) start(ctx context.Context, parent string) error {
	dir, err := os.MkdirTemp(parent, "sqsd")
	if err != nil {
		return err
	}
	s.Size = 1
	s.client.Transport = &http.Transport{MaxIdleConnsPerHost: serverClients}
	return s.Start(ctx, dir)
}

func (s *server) createQueue(ctx context.Context) error {
	request := &wire.CreateQueueRequest{QueueName: s.queue}
	if wire.IsFIFO(s.queue) {
		request.Attributes = wire.Pairs{{Name: "FifoQueue", Value: "true"}}
	}
	return s.Call(ctx, request)
}

type receipt struct{ ReceiptHandle string }

// receive receives up to a batch of messages.
func (s *server) receive(ctx context.Context) ([]receipt, error) {
	var got struct{ Messages []receipt }
	response, err := s.post(ctx, "ReceiveMessage", fmt.Appendf(nil, `{"QueueUrl":%q,"MaxNumberOfMessages":%d}`, s.queue, batchSize))
	if err == nil {
		err = json.Unmarshal(response, &got)
	}
	return got.Messages, err
}

// postBatch sends a batch request, in which every entry must succeed. appendFields appends the fields of an entry, which has up to
// about size bytes.
func (s *server) postBatch(ctx context.Context, action string, size int, appendFields func(request []byte, i int) []byte) error {
	request := fmt.Appendf(make([]byte, 0, batchSize*size), `{"QueueUrl":%q,"Entries":[`, s.queue)
	for i := range batchSize {
		request = append(appendFields(fmt.Appendf(request, `{"Id":"%d",`, i), i), "},"...)
	}

	response, err := s.post(ctx, action, append(request[:len(request)-1], "]}"...))
	if err == nil && bytes.Contains(response, []byte(`"SenderFault"`)) {
		err = fmt.Errorf("%s: an entry failed: %s", action, response)
	}
	return err
}

// post sends a request without an SDK, which would take most of the processor time that the clients share with the server.
func (s *server) post(ctx context.Context, action string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.Nodes[0].Endpoint, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-amz-json-1.0")
	request.Header.Set("X-Amz-Target", "AmazonSQS."+action)

	response, err := s.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	if body, err = io.ReadAll(response.Body); err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", action, response.Status, body)
	}
	return body, err
}

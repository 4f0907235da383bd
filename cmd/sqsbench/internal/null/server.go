package null

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Serve serves SQS requests on a listener until ctx ends. With a log, sends and deletes are logged before they are acknowledged.
func Serve(ctx context.Context, listener net.Listener, log *Log) error {
	handler, err := NewHandler(log)
	if err != nil {
		return err
	}

	// sqsd also sets timeouts, which add a cost to every request.
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 40 * time.Second,
		WriteTimeout: 100 * time.Second}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// NewHandler makes a server without queues. log may be nil.
func NewHandler(log *Log) (http.Handler, error) {
	return httpapi.NewHandler(&server{log: log, queues: make(map[string]*queue)}, httpapi.Config{})
}

// server is the [wire.Backend].
type server struct {
	log  *Log          // nil if nothing is logged
	sent atomic.Uint64 // messages so far; each has its number as id and receipt handle

	mu     sync.RWMutex
	queues map[string]*queue
}

// Do executes a request.
func (s *server) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if create, ok := req.(*wire.CreateQueueRequest); ok && !strings.HasSuffix(create.QueueName, ".fifo") {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.queues[create.QueueName] == nil {
			s.queues[create.QueueName] = newQueue()
		}
		return &wire.CreateQueueResponse{QueueURL: create.QueueName}, nil
	}

	addressed, ok := req.(wire.QueueRequest)
	if !ok {
		return nil, unsupported(req)
	}

	name := addressed.Ref().Name
	s.mu.RLock()
	q := s.queues[name]
	s.mu.RUnlock()
	if q == nil {
		return nil, wire.NoSuchQueue()
	}

	switch req := req.(type) {
	case *wire.SendMessageRequest:
		return s.send(q, req)
	case *wire.SendMessageBatchRequest:
		return s.sendBatch(q, req)
	case *wire.ReceiveMessageRequest:
		wait := time.Duration(req.WaitTimeSeconds.Or(0)) * time.Second
		return &wire.ReceiveMessageResponse{Messages: q.take(ctx, int(req.MaxNumberOfMessages.Or(1)), wait)}, nil
	case *wire.DeleteMessageRequest:
		return s.logged(wire.Empty{}, wire.Message{MessageID: req.ReceiptHandle})
	case *wire.DeleteMessageBatchRequest:
		return s.deleteBatch(req)
	case *wire.GetQueueAttributesRequest:
		backlog := wire.Pairs{{Name: "ApproximateNumberOfMessages", Value: strconv.Itoa(q.length())}}
		return &wire.GetQueueAttributesResponse{Attributes: backlog}, nil
	case *wire.DeleteQueueRequest:
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.queues, name)
		return wire.Empty{}, nil
	}
	return nil, unsupported(req)
}

func unsupported(req wire.Request) *wire.Error {
	return wire.Errorf(wire.UnsupportedOperation, "Unsupported %s: the null server has basic actions on standard queues only.", req.Action())
}

func (s *server) send(q *queue, req *wire.SendMessageRequest) (wire.Response, *wire.Error) {
	m := s.newMessage(&req.NewMessage)
	answer, err := s.logged(&wire.SendMessageResponse{MessageID: m.MessageID}, m)
	if err == nil {
		q.add(m)
	}
	return answer, err
}

func (s *server) sendBatch(q *queue, req *wire.SendMessageBatchRequest) (wire.Response, *wire.Error) {
	response := &wire.SendMessageBatchResponse{}
	var messages []wire.Message
	for i := range req.Entries {
		e := &req.Entries[i]
		if e.Err != nil {
			response.Failed = append(response.Failed, failedEntry(e.ID, e.Err))
			continue
		}
		m := s.newMessage(&e.NewMessage)
		messages = append(messages, m)
		response.Successful = append(response.Successful,
			wire.SendMessageBatchResult{ID: e.ID, SendMessageResponse: wire.SendMessageResponse{MessageID: m.MessageID}})
	}

	answer, err := s.logged(response, messages...)
	if err == nil {
		q.add(messages...)
	}
	return answer, err
}

func (s *server) newMessage(o *wire.NewMessage) wire.Message {
	number := strconv.FormatUint(s.sent.Add(1), 10)
	return wire.Message{MessageID: number, ReceiptHandle: number, Body: o.MessageBody, MessageAttributes: o.MessageAttributes}
}

func (s *server) deleteBatch(req *wire.DeleteMessageBatchRequest) (wire.Response, *wire.Error) {
	response := &wire.BatchResponse{}
	var deleted []wire.Message
	for i := range req.Entries {
		e := &req.Entries[i]
		if e.Err != nil {
			response.Failed = append(response.Failed, failedEntry(e.ID, e.Err))
			continue
		}
		deleted = append(deleted, wire.Message{MessageID: e.ReceiptHandle})
		response.Successful = append(response.Successful, wire.BatchResultEntry{ID: e.ID})
	}

	return s.logged(response, deleted...)
}

func failedEntry(id string, err *wire.Error) wire.BatchResultError {
	return wire.BatchResultError{ID: id, SenderFault: err.Code.SenderFault(), Code: err.Code.Query(), Message: err.Text}
}

// logged returns the response once the messages are in the log, if there is one.
func (s *server) logged(answer wire.Response, messages ...wire.Message) (wire.Response, *wire.Error) {
	if s.log != nil && len(messages) > 0 {
		if err := s.log.Append(messages...); err != nil {
			return nil, wire.Errorf(wire.ServiceUnavailable, "The log failed: %v.", err)
		}
	}
	return answer, nil
}

package queuecmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// inspection reads the messages of a queue, and deletes, redrives or restores a selection. It uses sqsd's extensions of the SQS endpoint,
// or the admin API: for an administrator at the socket, and for a test server, which has timelines and injects no faults there.
type inspection struct {
	*session
	cmd    *cobra.Command
	queue  string
	viaSQS bool
}

func (s *session) inspect(cmd *cobra.Command, queue string) *inspection {
	viaAdmin := s.inspectsAsAdmin || s.admin.UseTestServer(cmd.Context())
	s.timelines = map[string]timeline.Timeline{}
	return &inspection{session: s, cmd: cmd, queue: queue, viaSQS: !viaAdmin}
}

// peeker reads the queue. The server may omit messages that the filter does not select.
func (i *inspection) peeker(f triage.Filter) triage.Peek {
	return func(after uint64, limit int32) (*wire.PeekResponse, error) {
		return i.peek(&wire.PeekRequest{After: after, MaxResults: wire.Int(limit), Find: f.Find()})
	}
}

// peek executes a request on the inspected queue.
func (i *inspection) peek(req *wire.PeekRequest) (*wire.PeekResponse, error) {
	if !i.viaSQS {
		return i.peekViaAdmin(req)
	}

	page := &wire.PeekResponse{}
	req.QueueURL = *i.queueURL(i.queue)
	return page, i.callExtension(i.cmd.Context(), req.Action(), req, page)
}

func (i *inspection) peekViaAdmin(req *wire.PeekRequest) (*wire.PeekResponse, error) {
	route := "/messages"
	if req.Deleted {
		route = "/deleted"
	}
	query := fmt.Sprintf("?after=%d&limit=%d&account=%s", req.After, req.MaxResults.Value, i.references[wire.Queue(i.queue)].Account)
	if req.Find != "" {
		query += "&find=" + url.QueryEscape(req.Find)
	}
	if req.Since != 0 {
		query += "&since=" + triage.FormatTime(time.UnixMilli(int64(req.Since)))
	}
	if req.Until != 0 { // the route includes the end
		query += "&until=" + triage.FormatTime(time.UnixMilli(int64(req.Until-1)))
	}

	page := &admin.Peeked{}
	err := i.admin.GetJSON(i.cmd.Context(), queuePath(i.queue)+route+query, page)
	if page.Now != 0 {
		i.clockLead = time.Until(time.UnixMilli(int64(page.Now)))
		maps.Copy(i.timelines, page.Timelines)
	}
	return &page.PeekResponse, err
}

// mayHaveTopics returns false if the server that has the queue lists no topic.
func (i *inspection) mayHaveTopics() bool {
	if !i.viaSQS {
		topics, err := i.reportedTopics(i.cmd.Context(), "name", "")
		return err != nil || len(topics) > 0
	}

	if i.snsEndpoint != snsEndpointBeside(i.Endpoint) { // it belongs to another server
		return true
	}

	ctx, cancel := context.WithTimeout(i.cmd.Context(), cmdkit.AdviceTimeout)
	defer cancel()
	listed, err := i.sns.ListTopics(ctx, &sns.ListTopicsInput{})
	return err != nil || len(listed.Topics) > 0
}

// delete deletes a confirmed selection, and returns how many of its messages were still in the queue.
func (i *inspection) delete(messages []wire.MessageRef) (int, error) {
	if i.viaSQS {
		deleted, failed := triage.Do(i.do).Delete(i.queue, messages)
		return deleted, textOf(failed)
	}

	var result admin.Deleted
	err := i.post("/delete", admin.Selection{Messages: messages}, &result)
	return result.Count, err
}

// redrive starts a move task for a confirmed selection.
func (i *inspection) redrive(req *wire.StartMessageMoveTaskRequest, messages []wire.MessageRef) error {
	if i.viaSQS {
		return textOf(triage.Do(i.do).Redrive(req, messages))
	}

	selection := admin.Selection{Messages: messages, To: req.Destination, Rate: req.MaxNumberOfMessagesPerSecond.Or(0)}
	return i.post("/redrive", selection, &struct{}{})
}

func (i *inspection) post(route string, selection, result any) error {
	body, err := json.Marshal(selection)
	if err != nil {
		return err
	}
	resp, err := i.admin.Change(i.cmd.Context(), queuePath(i.queue)+route, bytes.NewReader(body), "check with sqsd queue peek")
	return adminclient.ReadJSON(resp, err, result)
}

// do implements [triage.Do] at the SQS endpoint, and for peeks also at the admin API. Its errors have only a meaningful text.
func (i *inspection) do(req wire.Request) (resp wire.Response, _ *wire.Error) {
	var body any = req
	switch req := req.(type) {
	case *wire.PeekRequest:
		page, err := i.peek(req)
		return page, asRejection(err)
	case *wire.DiscardRequest, *wire.UndeleteRequest:
		resp = &wire.BatchResponse{}
	case *wire.StartMessageMoveTaskRequest:
		body = httpapi.SelectedMove{StartMessageMoveTaskRequest: req, Positions: req.Positions}
		resp = &wire.StartMessageMoveTaskResponse{}
	}

	return resp, asRejection(i.callExtension(i.cmd.Context(), req.Action(), body, resp))
}

func asRejection(err error) *wire.Error {
	if err == nil {
		return nil
	}
	return &wire.Error{Code: wire.InternalFailure, Text: err.Error()}
}

func textOf(failed *wire.Error) error {
	if failed == nil {
		return nil
	}
	return errors.New(failed.Text)
}

var errNoExtensions = errors.New("the server cannot show messages: it is not sqsd, or runs an older release")

// callExtension calls an operation of [httpapi.ExtensionPrefix]. It replaces the request and the response of an operation that the SDK
// knows, so that the SDK signs it, retries it and decodes its errors.
func (s *session) callExtension(ctx context.Context, action string, request, response any, options ...func(*sqs.Options)) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}

	encode := middleware.SerializeMiddlewareFunc("Extension", func(ctx context.Context, in middleware.SerializeInput,
		next middleware.SerializeHandler,
	) (out middleware.SerializeOutput, meta middleware.Metadata, err error) {
		req := in.Request.(*smithyhttp.Request)
		req.Header.Set("X-Amz-Target", httpapi.ExtensionPrefix+action)
		if in.Request, err = req.SetStream(bytes.NewReader(body)); err != nil {
			return out, meta, err
		}
		return next.HandleSerialize(ctx, in)
	})

	decode := middleware.DeserializeMiddlewareFunc("Extension", func(ctx context.Context, in middleware.DeserializeInput,
		next middleware.DeserializeHandler,
	) (middleware.DeserializeOutput, middleware.Metadata, error) {
		out, meta, err := next.HandleDeserialize(ctx, in)
		if resp, _ := out.RawResponse.(*smithyhttp.Response); err == nil && resp.StatusCode == http.StatusOK {
			err = adminclient.ReadJSON(resp.Response, nil, response)
			resp.Body = io.NopCloser(strings.NewReader("{}"))
		}
		return out, meta, err
	})

	options = append(options, sqs.WithAPIOptions(func(stack *middleware.Stack) error {
		return errors.Join(stack.Serialize.Add(encode, middleware.After), stack.Deserialize.Add(decode, middleware.After))
	}))
	_, err = s.sqs.ListQueues(ctx, &sqs.ListQueuesInput{}, options...)
	switch {
	case hasCode(err, wire.UnknownOperation.Query()):
		return errNoExtensions
	case err != nil && !isClientFault(err):
		return adminclient.UnknownOutcome{Err: s.explain(err)}
	}
	return s.explain(err)
}

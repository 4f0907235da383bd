package httpapi

import (
	"net/http"
	"strings"

	"sqsd/wire"
	"sqsd/wire/sigv4"
)

// When authentication is off, a client may sign for any region and sees the queues in that region. The backend knows only the server's
// region, so the handler rewrites the ARNs in requests and responses.

// regionOf returns the caller's signing region if ARNs must be rewritten for it, and "" otherwise.
func (h *Handler) regionOf(r *http.Request) string {
	if h.config.Verifier != nil || h.config.Region == "" {
		return ""
	}
	if region := sigv4.Region(r); region != h.config.Region {
		return region
	}
	return ""
}

// toServerRegion rewrites the ARNs in a request from the caller's region to the server's.
func (h *Handler) toServerRegion(r *http.Request, req wire.Request) {
	var texts []*string
	attributes := func(all wire.Pairs) {
		for i := range all {
			if namesQueues(all[i].Name) {
				texts = append(texts, &all[i].Value)
			}
		}
	}

	switch req := req.(type) {
	case *wire.CreateQueueRequest:
		attributes(req.Attributes)
	case *wire.SetQueueAttributesRequest:
		attributes(req.Attributes)
	case *wire.StartMessageMoveTaskRequest:
		texts = []*string{&req.SourceARN, &req.DestinationARN}
	case *wire.CancelMessageMoveTaskRequest:
		texts = []*string{&req.Task.SourceARN}
	case *wire.ListMessageMoveTasksRequest:
		texts = []*string{&req.SourceARN}
	}
	if len(texts) == 0 {
		return
	}

	if region := h.regionOf(r); region != "" {
		for _, text := range texts {
			*text = h.rewriteRegion(*text, region, h.config.Region)
			if moved := h.rewriteTopics(*text, region, h.config.Region); moved != *text && !h.recreates(r, req, *text) {
				*text = moved
			}
		}
	}
}

// recreates reports whether a request creates a queue that exists with a policy. Releases up to 0.3.0 stored the topics in a queue's policy
// with the caller's region, and a repeated CreateQueue must still match them.
func (h *Handler) recreates(r *http.Request, req wire.Request, policy string) bool {
	_, creates := req.(*wire.CreateQueueRequest)
	return creates && h.hasPolicy(r.Context(), req, policy)
}

// rewriteRegion rewrites the queue ARNs in a text from one region to another.
func (h *Handler) rewriteRegion(text, from, to string) string {
	return strings.ReplaceAll(text, wire.QueueARN(from, h.config.Account, ""), wire.QueueARN(to, h.config.Account, ""))
}

// namesQueues reports whether the value of a queue attribute can contain queue ARNs.
func namesQueues(attribute string) bool {
	switch attribute {
	case wire.AttrPolicy, wire.AttrRedrivePolicy, wire.AttrRedriveAllowPolicy, wire.AttrQueueARN:
		return true
	}
	return false
}

// toCallerRegion rewrites the ARNs in a text from the server's region to the caller's.
func (v *view) toCallerRegion(text string) string {
	if region := v.handler.regionOf(v.request); region != "" {
		h := v.handler
		return h.rewriteTopics(h.rewriteRegion(text, h.config.Region, region), h.config.Region, region)
	}
	return text
}

// checkSources rejects a redrive allow policy that lists a queue in another region, because dead letters cannot cross regions
// (sqs-semantics 2.12).
func (h *Handler) checkSources(attributes wire.Pairs) *wire.Error {
	text, _ := attributes.Get(wire.AttrRedriveAllowPolicy)
	allow, err := wire.ParseRedriveAllowPolicy(text)
	if err != nil || h.config.Region == "" {
		return err
	}

	for _, arn := range allow.Sources {
		if region, _, _, _ := wire.ParseARN(arn); region != h.config.Region {
			return wire.BadValue(wire.AttrRedriveAllowPolicy, text,
				"The queue "+wire.Clip(arn)+" must be in the same region, which is "+h.config.Region+".")
		}
	}
	return nil
}

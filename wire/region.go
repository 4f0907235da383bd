package wire

import (
	"net/http"
	"strings"
)

// Where nobody has to sign, callers may sign for any region, and each sees the queues in its own one. Backends know only that of the
// server. So ARNs are translated on their way in and out.

// maxRegion bounds the region that a caller may have, in bytes.
const maxRegion = 64

// regionOf is the region that a caller has signed for, if that is another one than the server's and may be.
func (h *Handler) regionOf(r *http.Request) string {
	if h.config.Verifier != nil || h.config.Region == "" {
		return ""
	}
	if region := signedRegion(r); region != h.config.Region {
		return region
	}
	return ""
}

// signedRegion returns the region in a request's credential scope, without verifying the signature. It is empty if there is no valid one.
func signedRegion(r *http.Request) string {
	_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	credential, _, _ = strings.Cut(credential, ",")
	if credential == "" && strings.Contains(r.URL.RawQuery, "X-Amz-Credential") {
		credential = r.URL.Query().Get("X-Amz-Credential")
	}
	part := strings.Split(strings.TrimSpace(credential), "/") // key, date, region, service, terminator
	if len(part) < 5 {
		return ""
	}
	region := part[len(part)-3]
	if len(region) > maxRegion || !isWord(region) {
		return ""
	}
	return region
}

// toServerRegion rewrites the ARNs in a request from the caller's region to the server's.
func (h *Handler) toServerRegion(r *http.Request, req Request) {
	var texts []*string
	attributes := func(all Pairs) {
		for i := range all {
			if namesQueues(all[i].Name) {
				texts = append(texts, &all[i].Value)
			}
		}
	}
	switch req := req.(type) {
	case *CreateQueueRequest:
		attributes(req.Attributes)
	case *SetQueueAttributesRequest:
		attributes(req.Attributes)
	case *StartMessageMoveTaskRequest:
		texts = []*string{&req.SourceARN, &req.DestinationARN}
	case *CancelMessageMoveTaskRequest:
		texts = []*string{&req.Task.SourceARN}
	case *ListMessageMoveTasksRequest:
		texts = []*string{&req.SourceARN}
	}
	if len(texts) == 0 {
		return
	}
	if region := h.regionOf(r); region != "" {
		for _, text := range texts {
			*text = h.rewriteRegion(*text, region, h.config.Region)
		}
	}
}

// rewriteRegion rewrites the queue ARNs in a text from one region to another.
func (h *Handler) rewriteRegion(text, from, to string) string {
	return strings.ReplaceAll(text, QueueARN(from, h.config.Account, ""), QueueARN(to, h.config.Account, ""))
}

// namesQueues says that the values of a queue attribute have ARNs of queues.
func namesQueues(attribute string) bool {
	switch attribute {
	case AttrPolicy, AttrRedrivePolicy, AttrRedriveAllowPolicy, AttrQueueARN:
		return true
	}
	return false
}

// toCallerRegion rewrites the ARNs in a text from the server's region to the caller's.
func (v *view) toCallerRegion(text string) string {
	if region := v.handler.regionOf(v.request); region != "" {
		return v.handler.rewriteRegion(text, v.handler.config.Region, region)
	}
	return text
}

// checkSources refuses a redrive allow policy with a queue of another region, which can have no dead letters here (sqs-semantics 2.12).
func (h *Handler) checkSources(attributes Pairs) *Error {
	text, _ := attributes.Get(AttrRedriveAllowPolicy)
	allow, err := ParseRedriveAllowPolicy(text)
	if err != nil || h.config.Region == "" {
		return err
	}
	for _, arn := range allow.Sources {
		if region, _, _, _ := ParseARN(arn); region != h.config.Region {
			return BadValue(AttrRedriveAllowPolicy, text, "The queue "+clip(arn)+" must be in the same region, which is "+h.config.Region+".")
		}
	}
	return nil
}

package encrypt

import (
	"context"
	"slices"

	"sqsd/node/settings"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Attributes is a wire.Backend that keeps queues and topics from claiming an encryption that their messages lack. It leaves their stored
// attributes as they are, so they report them again once the cluster encrypts.
//
// A server without authentication is for development, and must accept whatever AWS accepts.
type Attributes struct {
	Next wire.Backend
	View func() *settings.View
}

// Do implements wire.Backend.
func (a *Attributes) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	v := a.View()
	isEncrypted := v.ActiveKey != settings.NoKey || v.EncryptedDisks
	create, isCreate := req.(*wire.CreateQueueRequest)
	if isCreate && isEncrypted {
		return a.createEncrypted(ctx, create)
	}
	if isEncrypted || v.EntryAccess() == settings.Unsigned {
		return a.Next.Do(ctx, req)
	}

	if claim, found := claimOf(req); found {
		if err := a.checkStored(ctx, req.Resource(), claim); err != nil {
			return nil, err
		}
		return a.Next.Do(ctx, req)
	}
	if isCreate {
		return a.createUnencrypted(ctx, create)
	}

	resp, err := a.Next.Do(ctx, req)
	if err != nil || httpapi.WantsStored(ctx) {
		return resp, err
	}
	switch req.(type) {
	case *wire.GetQueueAttributesRequest:
		reported := *resp.(*wire.GetQueueAttributesResponse)
		reported.Attributes = withoutClaims(reported.Attributes)
		return &reported, nil
	case *wire.GetTopicAttributesRequest:
		reported := *resp.(*wire.PairsResponse)
		reported.Pairs = withoutClaims(reported.Pairs)
		return &reported, nil
	}
	return resp, nil
}

var managed = wire.Pair{Name: wire.AttrManagedSSE, Value: "true"}

// claimOf returns the attribute with which a request asks for encryption. A valid request has at most one.
func claimOf(req wire.Request) (claim wire.Pair, found bool) {
	attributes := wire.AttributesOf(req)
	i := slices.IndexFunc(attributes, isClaim)
	if i < 0 {
		return claim, false
	}
	return attributes[i], true
}

func isClaim(p wire.Pair) bool {
	hasKey := p.Name == wire.AttrKMSMasterKeyID && p.Value != ""
	return hasKey || p == managed
}

func withoutClaims(attributes wire.Pairs) wire.Pairs {
	if _, found := attributes.Get(wire.AttrManagedSSE); found {
		attributes = attributes.With(wire.AttrManagedSSE, "false")
	}
	return attributes.Without(wire.AttrKMSMasterKeyID)
}

// checkStored accepts a claim only if it changes nothing, because applications declare their queues at every start.
func (a *Attributes) checkStored(ctx context.Context, r wire.Resource, claim wire.Pair) *wire.Error {
	stored, err := wire.ReadAttributes(ctx, a.Next, r)
	if err != nil || slices.Contains(stored, claim) {
		return err
	}

	const reason = "This server does not encrypt messages. Start all its nodes with --encryption-keys, or with --encrypted-disks " +
		"if their disks are encrypted. Otherwise omit the attribute."
	if r.Kind == wire.TopicKind {
		return wire.Invalid(claim.Name, reason)
	}
	return wire.Errorf(wire.InvalidAttributeValue, "Invalid value for the parameter %s. "+reason, claim.Name)
}

// createUnencrypted stores that a new queue is not encrypted. Its default would otherwise make a later claim look like a repeated one.
func (a *Attributes) createUnencrypted(ctx context.Context, req *wire.CreateQueueRequest) (wire.Response, *wire.Error) {
	explicit := *req
	explicit.Attributes = req.Attributes.With(wire.AttrManagedSSE, "false")
	resp, err := a.Next.Do(ctx, &explicit)
	if err == nil || err.Code != wire.QueueNameExists {
		return resp, err
	}

	// An existing queue reports false, whatever it has stored.
	either := *req
	either.Attributes = req.Attributes.Without(wire.AttrManagedSSE)
	return a.Next.Do(ctx, &either)
}

// createEncrypted grants a request for SqsManagedSseEnabled to a queue from before the encryption, for which createUnencrypted has stored
// false. A queue with a KMS key still conflicts with the request.
func (a *Attributes) createEncrypted(ctx context.Context, req *wire.CreateQueueRequest) (wire.Response, *wire.Error) {
	resp, err := a.Next.Do(ctx, req)
	if err == nil || err.Code != wire.QueueNameExists || !slices.Contains(req.Attributes, managed) {
		return resp, err
	}

	keyless := *req
	keyless.Attributes = req.Attributes.Without(wire.AttrManagedSSE).With(wire.AttrKMSMasterKeyID, "")
	if resp, err = a.Next.Do(ctx, &keyless); err != nil {
		return nil, err
	}

	queue := wire.QueueRef{Caller: req.Caller, QueueURL: req.QueueName, Name: req.QueueName}
	_, err = a.Next.Do(ctx, &wire.SetQueueAttributesRequest{QueueRef: queue, Attributes: wire.Pairs{managed}})
	if err != nil && err.Code != wire.AccessDenied { // the messages are encrypted even if the caller may not set the attribute
		return nil, err
	}
	return resp, nil
}

package wire

import (
	"context"
	"strings"
	"unicode/utf8"
)

// These are the SNS quotas. Those marked "sqsd" are specific to this server.
const (
	MaxTopicNameLength      = 256
	MaxSubscriptions        = 1000    // subscriptions per topic (sqsd)
	MaxFIFOSubscriptions    = 100     // subscriptions per FIFO topic, or per topic with a size limit above the default
	MaxFilterPolicies       = 200     // filter policies per topic
	MaxTopicFilterBytes     = 1 << 20 // total size of a topic's filter policies (sqsd)
	MaxTopicPolicyBytes     = 30 << 10
	DefaultTopicMessageSize = 256 << 10
	MaxSubjectLength        = 100
	// MaxPublishAttributes reserves one for the subject, which is stored as an attribute (sqsd).
	MaxPublishAttributes = MaxPairs - 1
	// TopicPageSize is the length of a page of topics or subscriptions.
	TopicPageSize = 100
)

// TopicRequest is a request that addresses one topic by ARN.
type TopicRequest interface {
	Request
	// Ref returns the topic that the request addresses.
	Ref() *TopicRef
}

// TopicRef names the topic of a request.
type TopicRef struct {
	Caller
	// TopicARN is the ARN as the client sent it, and Name the topic name in it.
	TopicARN string `json:"TopicArn"`
	Name     string `json:"-"`
}

// Ref returns r, so that embedding TopicRef makes a request a [TopicRequest].
func (r *TopicRef) Ref() *TopicRef { return r }

// Resource implements [Request].
func (r *TopicRef) Resource() Resource { return Topic(r.Name) }

// These methods implement validator for requests whose only parameter is the topic.
func (r *TopicRef) readForm(f *Form) { r.TopicARN = f.Get("TopicArn") }
func (r *TopicRef) required() *Error { return nil }
func (r *TopicRef) content() *Error  { return nil }

// CreateTopicRequest creates a topic. It also succeeds if the topic exists with matching settings.
type CreateTopicRequest struct {
	Caller
	Name             string
	Attributes, Tags Pairs `json:",omitempty"`
	// Lenient lifts [CheckSNSLimits], as queue files need. It stays on the node that received the request.
	Lenient bool `json:"-"`
}

// DeleteTopicRequest deletes a topic and its subscriptions. It succeeds if the topic does not exist.
type DeleteTopicRequest struct{ TopicRef }

// ListTopicsRequest lists topics. The response is a [Page] of names.
type ListTopicsRequest struct {
	Caller
	PageRequest
}

// GetTopicAttributesRequest reads a topic's attributes. The response is a [PairsResponse].
type GetTopicAttributesRequest struct{ TopicRef }

// SetTopicAttributesRequest sets one attribute.
type SetTopicAttributesRequest struct {
	TopicRef
	Attribute Pair
	Lenient   bool `json:"-"` // as in [CreateTopicRequest]
}

// AddTopicPermissionRequest adds a statement to a topic's policy.
type AddTopicPermissionRequest struct {
	TopicRef
	Label                  string
	AWSAccountIDs, Actions Names
}

// RemoveTopicPermissionRequest removes a statement from a topic's policy.
type RemoveTopicPermissionRequest struct {
	TopicRef
	Label string
}

// TagTopicRequest adds tags, and overwrites those with the same key.
type TagTopicRequest struct {
	TopicRef
	Tags Pairs
}

// UntagTopicRequest removes tags by key.
type UntagTopicRequest struct {
	TopicRef
	TagKeys Names
}

// ListTopicTagsRequest reads a topic's tags. The response is a [PairsResponse].
type ListTopicTagsRequest struct{ TopicRef }

// PairsResponse carries attributes or tags.
type PairsResponse struct{ Pairs Pairs }

// PageRequest selects a page of an SNS listing.
type PageRequest struct {
	NextToken string `json:",omitempty"`
	// After is the last key of the previous page, and Size the length of this one. Validation sets both.
	After string `json:"-"`
	Size  OptInt `json:"-"`
}

// Page is a page of an SNS listing, in key order. Next is the last key if more follow.
type Page struct {
	Keys []string
	Next string
}

// Action implements [Request], here and below.
func (*CreateTopicRequest) Action() string           { return "CreateTopic" }
func (*DeleteTopicRequest) Action() string           { return "DeleteTopic" }
func (*ListTopicsRequest) Action() string            { return "ListTopics" }
func (*GetTopicAttributesRequest) Action() string    { return "GetTopicAttributes" }
func (*SetTopicAttributesRequest) Action() string    { return "SetTopicAttributes" }
func (*AddTopicPermissionRequest) Action() string    { return "AddPermission" }
func (*RemoveTopicPermissionRequest) Action() string { return "RemovePermission" }
func (*TagTopicRequest) Action() string              { return "TagResource" }
func (*UntagTopicRequest) Action() string            { return "UntagResource" }
func (*ListTopicTagsRequest) Action() string         { return "ListTagsForResource" }

// Resource implements [Request], here and below.
func (r *CreateTopicRequest) Resource() Resource { return Topic(r.Name) }
func (*ListTopicsRequest) Resource() Resource    { return Topic("") }

// IsTopicName reports whether name is a valid topic name: letters, digits, hyphens and underscores with an optional ".fifo" suffix, at
// most 256 characters in total.
func IsTopicName(name string) bool {
	return len(name) <= MaxTopicNameLength && IsWord(strings.TrimSuffix(name, fifoSuffix))
}

// TopicARN returns the Amazon Resource Name of a topic.
func TopicARN(region, account, name string) string {
	return "arn:aws:sns:" + region + ":" + account + ":" + name
}

// ParseTopicARN splits an ARN of the form arn:partition:sns:region:account:name.
func ParseTopicARN(arn string) (region, account, name string, ok bool) {
	part := strings.SplitN(arn, ":", 6)
	if len(part) != 6 || part[0] != "arn" || part[2] != "sns" {
		return "", "", "", false
	}

	partition := part[1]
	region = part[3]
	account = part[4]
	name = part[5]
	if !IsTopicName(name) || !IsWord(partition) || !IsWord(region) || max(len(partition), len(region), len(account)) > MaxRegionLength {
		return "", "", "", false
	}
	return region, account, name, true
}

// Invalid returns the error that SNS calls InvalidParameter.
func Invalid(parameter, format string, args ...any) *Error {
	return Errorf(InvalidParameterValue, "Invalid parameter: "+parameter+" Reason: "+format, args...)
}

// NoSuchTopic returns the error for a missing topic.
func NoSuchTopic() *Error { return Errorf(NotFound, "Topic does not exist") }

// NoSuchTaggedTopic is the variant of [NoSuchTopic] that the tagging actions return.
func NoSuchTaggedTopic() *Error { return Errorf(ResourceNotFound, "Resource does not exist") }

// CheckTopicExists returns the error for a request whose topic or subscription is missing, which takes precedence over invalid content. It
// looks the resource up as the request's caller, and returns nil if that is denied or fails.
func CheckTopicExists(ctx context.Context, b Backend, req Request) *Error {
	ref := TopicRef{Caller: *req.By(), Name: req.Resource().Name}
	var lookup Request
	switch req := req.(type) {
	case *SetSubscriptionAttributesRequest:
		lookup = &GetSubscriptionAttributesRequest{SubscriptionRef{TopicRef: ref, ID: req.ID}}
	case *TagTopicRequest, *UntagTopicRequest:
		lookup = &ListTopicTagsRequest{ref}
	case TopicRequest:
		lookup = &GetTopicAttributesRequest{ref}
	default:
		return nil
	}

	if _, err := b.Do(ctx, lookup); err != nil && (err.Code == NotFound || err.Code == ResourceNotFound) {
		return err
	}
	return nil
}

func (r *CreateTopicRequest) readForm(f *Form) {
	r.Name = f.Get("Name")
	r.Attributes = f.entries("Attributes")
	r.Tags = f.topicTags()
	r.Lenient = f.Get(LenientParameter) == "true"
	if policy := f.Get(dataProtectionPolicy); policy != "" { // SDKs send it as a parameter
		r.Attributes = r.Attributes.With(dataProtectionPolicy, policy)
	}
}

func (r *CreateTopicRequest) required() *Error { return checkTagLengths(r.Tags...) }

func (r *CreateTopicRequest) content() *Error {
	if !IsTopicName(r.Name) {
		return Invalid("Topic Name", "It can have 1 to %d letters, digits, hyphens and underscores; the name of a FIFO topic ends in .fifo.",
			MaxTopicNameLength)
	}

	flag, given := r.Attributes.Get(AttrFIFOTopic)
	fifo := strings.EqualFold(flag, "true")
	isMalformed := given && !fifo && !strings.EqualFold(flag, "false")
	if fifo != IsFIFO(r.Name) || isMalformed {
		return Invalid("Topic Name", "Fifo Topic names must end with .fifo, and FifoTopic must be true exactly for those.")
	}

	r.Attributes = r.Attributes.Without(AttrFIFOTopic) // not stored: the name determines the type
	for i := range r.Attributes {
		if err := canonicalTopicAttribute(r.Name, &r.Attributes[i]); err != nil {
			return err
		}
	}

	return checkTopicTags(r.Tags)
}

func (r *ListTopicsRequest) readForm(f *Form) { r.NextToken = f.Get("NextToken") }
func (r *ListTopicsRequest) required() *Error { return nil }
func (r *ListTopicsRequest) content() *Error  { return r.check() }

// maxPageToken limits the length of a page token. The longest tokens hold a [SubscriptionKey].
const maxPageToken = 1024

func (p *PageRequest) check() *Error {
	p.Size = Int(TopicPageSize)
	if p.NextToken == "" {
		return nil
	}

	after, ok := decodePageToken(p.NextToken, maxPageToken)
	if !ok || !utf8.ValidString(after) {
		return Invalid("NextToken", "It is not a token that this operation returned.")
	}
	p.After = after
	return nil
}

func (r *SetTopicAttributesRequest) readForm(f *Form) {
	r.TopicARN = f.Get("TopicArn")
	r.Attribute = Pair{f.Get("AttributeName"), f.Get("AttributeValue")}
	r.Lenient = f.Get(LenientParameter) == "true"
}

func (r *SetTopicAttributesRequest) content() *Error {
	return canonicalTopicAttribute(r.Name, &r.Attribute)
}

func (r *TagTopicRequest) readForm(f *Form) {
	r.TopicARN = f.resourceARN()
	r.Tags = f.topicTags()
}

func (r *TagTopicRequest) required() *Error { return checkTagLengths(r.Tags...) }
func (r *TagTopicRequest) content() *Error  { return checkTopicTags(r.Tags) }

func (r *UntagTopicRequest) readForm(f *Form) {
	r.TopicARN = f.resourceARN()
	r.TagKeys = f.at("TagKeys").names("member")
}

func (r *UntagTopicRequest) required() *Error {
	for _, key := range r.TagKeys {
		if err := checkTagLengths(Pair{Name: key}); err != nil {
			return err
		}
	}
	return nil
}

func (r *UntagTopicRequest) content() *Error {
	return (&UntagQueueRequest{TagKeys: r.TagKeys}).content()
}

func (r *ListTopicTagsRequest) readForm(f *Form) { r.TopicARN = f.resourceARN() }

// maxResourceARN is the limit of the API model. SNS reports a violation of the model as a ValidationError, before it looks for the topic.
const maxResourceARN = 1011

func (f *Form) resourceARN() string {
	arn := f.Get("ResourceArn")
	if n := utf8.RuneCountInString(arn); n == 0 || n > maxResourceARN {
		f.fail(Errorf(ValidationError, "ResourceArn has %d characters, and can have 1 to %d.", n, maxResourceARN))
	}
	return arn
}

// checkTagLengths checks the API model's constraints on tags.
func checkTagLengths(tags ...Pair) *Error {
	for _, tag := range tags {
		if tag.Name == "" || utf8.RuneCountInString(tag.Name) > MaxTagKeyLength || utf8.RuneCountInString(tag.Value) > MaxTagValueLength {
			return Errorf(ValidationError, "The tag %q is invalid. A key can have 1 to %d characters, and a value at most %d.",
				Truncate(tag.Name, maxEchoedName), MaxTagKeyLength, MaxTagValueLength)
		}
	}
	return nil
}

// entries reads a map as SNS encodes it.
func (f *Form) entries(name string) Pairs { return f.at(name).pairs("entry", "key", "value") }

func (f *Form) topicTags() Pairs { return f.at("Tags").pairs("member", "Key", "Value") }

func checkTopicTags(tags Pairs) *Error {
	if len(tags) > MaxTags {
		return TooManyTopicTags()
	}
	return checkTags("Tags", tags)
}

// TooManyTopicTags returns the error for a topic that would exceed [MaxTags].
func TooManyTopicTags() *Error {
	return Errorf(TagLimitExceeded, "Could not complete request: a topic can have at most %d tags.", MaxTags)
}

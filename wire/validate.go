package wire

import (
	"cmp"
	"slices"
	"strconv"
)

// validator is a request with the rules that it must keep. They are in two parts because SQS looks the queue up between
// them: an absent member is reported for any queue, bad content only for one that exists.
type validator interface {
	Request
	// readForm fills the request from the parameters of the Query protocol; what is wrong with them the form keeps.
	readForm(f *Form)
	// required refuses the absence of members other than the queue's URL.
	required() *Error
	// content refuses bad values and brings good ones into the form that backends expect. Of a batch it refuses only what
	// concerns all entries; an entry that is refused alone gets its Err.
	content() *Error
}

// Validate applies every rule to a request whose queue name, if it has one, is already known. Backends take only
// requests that passed; package httpapi makes sure of it for those from clients.
func Validate(req Request) *Error {
	if err := ValidateRequired(req); err != nil {
		return err
	}
	return ValidateContent(req)
}

// ValidateRequired is the first half of [Validate], which does not need the queue's name.
func ValidateRequired(req Request) *Error { return req.(validator).required() }

// ValidateContent is the second half of [Validate].
func ValidateContent(req Request) *Error { return req.(validator).content() }

// ValidateStored is [Validate] for the content of a backup. It accepts a message from a topic, and a policy that version 0.1.0 accepted.
func ValidateStored(req Request) *Error {
	var attributes *Pairs
	switch req := req.(type) {
	case *CreateQueueRequest:
		attributes = &req.Attributes
	case *SetQueueAttributesRequest:
		attributes = &req.Attributes
	case *SendMessageRequest:
		send := *req
		return cmp.Or(send.checkDelivered(), Validate(&send))
	default:
		return Validate(req)
	}
	text, _ := attributes.Get(AttrPolicy)
	if !IsStoredPolicy(text) {
		return Validate(req)
	}
	*attributes = attributes.With(AttrPolicy, "")
	err := Validate(req)
	*attributes = attributes.With(AttrPolicy, text)
	return err
}

func (r *CreateQueueRequest) required() *Error { return requireText("QueueName", r.QueueName) }

func (r *CreateQueueRequest) content() *Error {
	if err := checkQueueName(r.QueueName); err != nil {
		return err
	}
	flag, _ := r.Attributes.Get(AttrFIFOQueue)
	_, bad := onlyTrue(AttrFIFOQueue, flag)
	switch fifo := bad == nil; {
	case IsFIFO(r.QueueName) && !fifo:
		return BadValue("QueueName", r.QueueName, "A name that ends in .fifo requires FifoQueue to be true.")
	case !IsFIFO(r.QueueName) && fifo:
		return BadValue("QueueName", r.QueueName, "The name of a FIFO queue must end in .fifo.")
	}
	if err := canonicalAttributes(r.Attributes, IsFIFO(r.QueueName)); err != nil {
		if err.Code == OverLimit { // which CreateQueue does not have
			err.Code = InvalidParameterValue
		}
		return err
	}
	if err := CheckAttributes(MergeAttributes(DefaultAttributes(IsFIFO(r.QueueName)), r.Attributes)); err != nil {
		return err
	}
	return checkTags("tags", r.Tags)
}

// Difference is the first thing in which the request differs from the queue that exists, such as "attribute DelaySeconds", or empty. What
// the request leaves out does not count (sqs-semantics 2.2). In format 1 of the log no tags are compared, and policies not by meaning.
func (r *CreateQueueRequest) Difference(attributes, tags Pairs, inFormat1 bool) string {
	given := r.Attributes
	current, _ := attributes.Get(AttrPolicy)
	if wanted, _ := given.Get(AttrPolicy); wanted != "" && !inFormat1 && samePolicy(current, wanted) {
		given = given.Without(AttrPolicy)
	}
	if name := DifferingAttribute(attributes, given); name != "" {
		return "attribute " + name
	}
	if len(r.Tags) > 0 && !inFormat1 && !slices.Equal(r.Tags, tags) {
		return "tags"
	}
	return ""
}

func (r *DeleteQueueRequest) required() *Error { return nil }
func (r *DeleteQueueRequest) content() *Error  { return nil }

// required refuses an absent QueueName as SQS does, as an invalid value and not as a missing parameter.
func (r *GetQueueURLRequest) required() *Error {
	if r.QueueName == "" {
		return checkQueueName(r.QueueName)
	}
	return nil
}

func (r *GetQueueURLRequest) content() *Error {
	if err := checkQueueName(r.QueueName); err != nil {
		return Errorf(QueueDoesNotExist, AbsentQueue+". %s", err.Text)
	}
	return nil
}

func (r *ListQueuesRequest) required() *Error { return nil }

func (r *ListQueuesRequest) content() *Error {
	if len(r.QueueNamePrefix) > MaxQueueNameLength {
		return BadValue("QueueNamePrefix", r.QueueNamePrefix, "It exceeds the maximum length of a queue name.")
	}
	return readPage(r.MaxResults, r.NextToken, &r.After)
}

func (r *ListDeadLetterSourceQueuesRequest) required() *Error { return nil }

func (r *ListDeadLetterSourceQueuesRequest) content() *Error {
	return readPage(r.MaxResults, r.NextToken, &r.After)
}

// readPage validates the members that ask for a page of a list and finds the name after which it begins.
func readPage(maxResults OptInt, token string, after *string) *Error {
	if err := checkRange("MaxResults", maxResults, 1, MaxListResults); err != nil {
		return err
	}
	if token == "" {
		return nil
	}
	name, ok := parsePageToken(token)
	if !ok {
		return BadValue("NextToken", token, "It is not a token that this operation returned.")
	}
	*after = name
	return nil
}

func (r *GetQueueAttributesRequest) required() *Error { return nil }

func (r *GetQueueAttributesRequest) content() *Error {
	for _, name := range r.AttributeNames {
		if _, known := queueAttributes[name]; !known && name != AllNames {
			return UnknownAttribute(name)
		}
	}
	return checkNames("AttributeNames", r.AttributeNames)
}

func (r *SetQueueAttributesRequest) required() *Error {
	if len(r.Attributes) == 0 {
		return Missing("Attribute.Name") // as SQS calls it in both protocols
	}
	return nil
}

func (r *SetQueueAttributesRequest) content() *Error {
	err := canonicalAttributes(r.Attributes, IsFIFO(r.Name))
	r.Attributes = withoutKMS(r.Attributes)
	return err
}

// withoutKMS removes both attributes of KMS when a queue gets keys that SQS manages, or loses that of KMS (sqs-semantics 2.4).
func withoutKMS(set Pairs) Pairs {
	managed, _ := set.Get(AttrManagedSSE)
	if key, given := set.Get(AttrKMSMasterKeyID); managed != "true" && (!given || key != "") {
		return set
	}
	if _, given := set.Get(AttrKMSReusePeriod); !given {
		set = set.With(AttrKMSReusePeriod, queueAttributes[AttrKMSReusePeriod].absent)
	}
	return set.With(AttrKMSMasterKeyID, "")
}

func (r *PurgeQueueRequest) required() *Error { return nil }
func (r *PurgeQueueRequest) content() *Error  { return nil }

func (r *SendMessageRequest) required() *Error { return requireText("MessageBody", r.MessageBody) }

func (r *SendMessageRequest) content() *Error {
	if IsFIFO(r.Name) && r.MessageGroupID == "" && !r.emptyGroupID {
		return Missing("MessageGroupId")
	}
	if err := r.check(IsFIFO(r.Name)); err != nil {
		return err
	}
	return CheckMessageSize(&r.NewMessage, MaxMessageBytes)
}

func (r *ReceiveMessageRequest) required() *Error { return nil }

func (r *ReceiveMessageRequest) content() *Error {
	if err := checkRange("MaxNumberOfMessages", r.MaxNumberOfMessages, 1, MaxReceiveMessages); err != nil {
		return err
	}
	if err := checkRange("VisibilityTimeout", r.VisibilityTimeout, 0, MaxVisibilityTimeout); err != nil {
		return err
	}
	if err := checkRange("WaitTimeSeconds", r.WaitTimeSeconds, 0, MaxWaitTimeSeconds); err != nil {
		return err
	}
	if !IsFIFO(r.Name) {
		r.ReceiveRequestAttemptID = "" // accepted and ignored
	} else if r.ReceiveRequestAttemptID != "" && !isGroupID(r.ReceiveRequestAttemptID) {
		return BadValue("ReceiveRequestAttemptId", r.ReceiveRequestAttemptID, groupIDRule)
	}
	if err := checkNames("AttributeNames", r.AttributeNames); err != nil {
		return err
	}
	if err := checkNames("MessageSystemAttributeNames", r.MessageSystemAttributeNames); err != nil {
		return err
	}
	return checkNames("MessageAttributeNames", r.MessageAttributeNames)
}

func (r *DeleteMessageRequest) required() *Error {
	return requireText("ReceiptHandle", r.ReceiptHandle)
}
func (r *DeleteMessageRequest) content() *Error { return checkHandle(r.ReceiptHandle) }

func (r *ChangeMessageVisibilityRequest) required() *Error {
	if err := requireText("ReceiptHandle", r.ReceiptHandle); err != nil {
		return err
	}
	return requireInt("VisibilityTimeout", r.VisibilityTimeout)
}

func (r *ChangeMessageVisibilityRequest) content() *Error {
	if err := checkRange("VisibilityTimeout", r.VisibilityTimeout, 0, MaxVisibilityTimeout); err != nil {
		return err
	}
	return checkHandle(r.ReceiptHandle)
}

func requireText(parameter, value string) *Error {
	if value == "" {
		return Missing(parameter)
	}
	return nil
}

func requireInt(parameter string, value OptInt) *Error {
	if !value.Set {
		return Missing(parameter)
	}
	return nil
}

func checkQueueName(name string) *Error {
	if !IsQueueName(name) {
		return BadValue("QueueName", name, "It can have 1 to 80 letters, digits, hyphens and underscores; "+
			"the name of a FIFO queue ends in .fifo.")
	}
	return nil
}

// checkRange refuses a number that is present and outside a closed range.
func checkRange(parameter string, value OptInt, least, most int32) *Error {
	if value.Set && (value.Value < least || value.Value > most) {
		return BadValue(parameter, strconv.Itoa(int(value.Value)),
			"Must be between "+strconv.Itoa(int(least))+" and "+strconv.Itoa(int(most))+", if provided.")
	}
	return nil
}

func checkNames(parameter string, names Names) *Error {
	if len(names) > MaxNames {
		return Errorf(InvalidParameterValue, "%s can list at most %d names.", parameter, MaxNames)
	}
	return nil
}

// checkHandle refuses what is too long to be a receipt handle; backends validate the rest.
func checkHandle(handle string) *Error {
	if len(handle) > MaxReceiptHandleLength {
		return InvalidReceiptHandle(handle)
	}
	return nil
}

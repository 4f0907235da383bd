package wire

import (
	"slices"
	"strconv"
	"strings"
)

// Queue attribute names.
const (
	AttrDelaySeconds           = "DelaySeconds"
	AttrMaximumMessageSize     = "MaximumMessageSize"
	AttrMessageRetentionPeriod = "MessageRetentionPeriod"
	AttrReceiveMessageWaitTime = "ReceiveMessageWaitTimeSeconds"
	AttrVisibilityTimeout      = "VisibilityTimeout"
	AttrPolicy                 = "Policy"
	AttrRedrivePolicy          = "RedrivePolicy"
	AttrRedriveAllowPolicy     = "RedriveAllowPolicy"
	AttrKMSMasterKeyID         = "KmsMasterKeyId"
	AttrKMSReusePeriod         = "KmsDataKeyReusePeriodSeconds"
	AttrManagedSSE             = "SqsManagedSseEnabled"
	AttrFIFOQueue              = "FifoQueue"
	AttrContentBasedDedup      = "ContentBasedDeduplication"
	AttrDedupScope             = "DeduplicationScope"
	AttrFIFOThroughputLimit    = "FifoThroughputLimit"
	AttrMessages               = "ApproximateNumberOfMessages"
	AttrMessagesNotVisible     = "ApproximateNumberOfMessagesNotVisible"
	AttrMessagesDelayed        = "ApproximateNumberOfMessagesDelayed"
	AttrCreatedTimestamp       = "CreatedTimestamp"      // epoch seconds
	AttrLastModifiedTimestamp  = "LastModifiedTimestamp" // epoch seconds
	AttrQueueARN               = "QueueArn"
)

// queueAttribute describes the default and the validation of one queue attribute.
type queueAttribute struct {
	// initial is the value on a new queue. It is empty if a new queue does not have the attribute.
	initial string
	// absent is the effective value when the attribute is not stored. Setting the attribute to this value removes it.
	absent string
	fifo   bool // the attribute exists only on FIFO queues
	json   bool // values are compared as JSON
	// canonical validates a value and returns its stored form. It is nil for read-only attributes.
	canonical func(name, value string) (string, *Error)
}

// queueAttributes implements the table in sqs-semantics 2.4. Each of the [QueueSettings] is also a read-only attribute.
var queueAttributes = map[string]queueAttribute{
	AttrDelaySeconds:           {initial: "0", canonical: integer(0, MaxDelaySeconds)},
	AttrMaximumMessageSize:     {initial: "1048576", canonical: integer(MinMaximumMessageSize, MaxMessageBytes)},
	AttrMessageRetentionPeriod: {initial: "345600", canonical: integer(MinRetentionSeconds, MaxRetentionSeconds)},
	AttrReceiveMessageWaitTime: {initial: "0", canonical: integer(0, MaxWaitTimeSeconds)},
	AttrVisibilityTimeout:      {initial: "30", canonical: integer(0, MaxVisibilityTimeout)},
	AttrPolicy:                 {json: true, canonical: removable(policy)},
	AttrRedrivePolicy:          {json: true, canonical: removable(canonicalRedrive)},
	AttrRedriveAllowPolicy:     {json: true, canonical: removable(canonicalRedriveAllow)},
	AttrKMSMasterKeyID:         {canonical: removable(kmsKeyID)},
	AttrKMSReusePeriod:         {absent: "300", canonical: integer(MinKMSReuseSeconds, MaxKMSReuseSeconds)},
	AttrManagedSSE:             {initial: "true", canonical: boolean},
	AttrFIFOQueue:              {initial: "true", fifo: true, canonical: onlyTrue},
	AttrContentBasedDedup:      {initial: "false", fifo: true, canonical: boolean},
	AttrDedupScope:             {initial: "queue", fifo: true, canonical: oneOf("queue", scopeMessageGroup)},
	AttrFIFOThroughputLimit:    {initial: "perQueue", fifo: true, canonical: oneOf("perQueue", perMessageGroup)},
	AttrMessages:               {},
	AttrMessagesNotVisible:     {},
	AttrMessagesDelayed:        {},
	AttrCreatedTimestamp:       {},
	AttrLastModifiedTimestamp:  {},
	AttrQueueARN:               {},
	AttrPaused:                 {canonical: validPause},
	AttrRetryNow:               {absent: "true", canonical: onlyTrue},
	AttrMessagesInBackoff:      {},
}

// DefaultAttributes returns the settable attributes of a queue created without any.
func DefaultAttributes(fifo bool) Pairs {
	var all Pairs
	for name, a := range queueAttributes {
		if a.initial != "" && (fifo || !a.fifo) {
			all = append(all, Pair{name, a.initial})
		}
	}
	slices.SortFunc(all, comparePairs)
	return all
}

// MergeAttributes returns a queue's settable attributes after applying the validated changes in set. It modifies neither argument.
func MergeAttributes(current, set Pairs) Pairs {
	merged := current
	for _, p := range set {
		if p.Value == queueAttributes[p.Name].absent {
			merged = merged.Without(p.Name)
		} else {
			merged = merged.With(p.Name, p.Value)
		}
	}

	if key, _ := set.Get(AttrKMSMasterKeyID); key != "" {
		merged = merged.With(AttrManagedSSE, "false")
	}
	return withReusePeriod(merged)
}

// withReusePeriod ensures that the default KMS reuse period is listed only on a queue that has a KMS key.
func withReusePeriod(merged Pairs) Pairs {
	initial := queueAttributes[AttrKMSReusePeriod].absent
	_, keyed := merged.Get(AttrKMSMasterKeyID)
	period, listed := merged.Get(AttrKMSReusePeriod)
	switch {
	case keyed && !listed:
		return merged.With(AttrKMSReusePeriod, initial)
	case !keyed && period == initial:
		return merged.Without(AttrKMSReusePeriod)
	}
	return merged
}

// CheckAttributes validates constraints between a queue's attributes, and so takes the result of [MergeAttributes]. A per-group
// throughput limit requires per-group deduplication (sqs-semantics 4.7).
func CheckAttributes(merged Pairs) *Error {
	limit, _ := merged.Get(AttrFIFOThroughputLimit)
	scope, _ := merged.Get(AttrDedupScope)
	if limit == perMessageGroup && scope != scopeMessageGroup {
		return Errorf(InvalidAttributeValue, "Invalid value for the parameter %s. The value %s needs %s with the value %s.",
			AttrFIFOThroughputLimit, perMessageGroup, AttrDedupScope, scopeMessageGroup)
	}
	return nil
}

const (
	perMessageGroup   = "perMessageGroupId"
	scopeMessageGroup = "messageGroup"
)

// DifferingAttribute returns the name of the first attribute in given whose value differs from the current one, or "" if all match. given
// must be validated. As in CreateQueue, attributes that are not in given are ignored.
func DifferingAttribute(current, given Pairs) string {
	for _, p := range given {
		a := queueAttributes[p.Name]
		value, found := current.Get(p.Name)
		if !found {
			value = a.absent
		}

		if value != p.Value && !(a.json && sameJSON(value, p.Value)) {
			return p.Name
		}
	}
	return ""
}

// canonicalAttributes validates the attributes of a CreateQueue or SetQueueAttributes request and rewrites their values in place to the
// stored form.
func canonicalAttributes(attributes Pairs, fifo bool) *Error {
	for i := range attributes {
		p := &attributes[i]
		a := queueAttributes[p.Name]
		switch {
		case IsSettingTag(p.Name):
			return Errorf(InvalidAttributeName, "The attribute %s is read-only. Set the queue's tag of that name.", p.Name)
		case a.canonical == nil:
			return UnknownAttribute(p.Name)
		case a.fifo && !fifo:
			return Errorf(InvalidAttributeName, "Unknown Attribute %s. It needs a queue with FifoQueue true.", p.Name)
		}

		value, err := a.canonical(p.Name, p.Value)
		if err != nil {
			return err
		}
		p.Value = value
	}

	key, _ := attributes.Get(AttrKMSMasterKeyID)
	managed, _ := attributes.Get(AttrManagedSSE)
	if key != "" && managed == "true" {
		return Errorf(InvalidAttributeName, "You can use one type of server-side encryption at one time. "+
			"You can either enable KMS (%s) or SQS-managed keys (%s).", AttrKMSMasterKeyID, AttrManagedSSE)
	}
	return nil
}

func integer(lo, hi int) func(name, value string) (string, *Error) {
	return func(name, value string) (string, *Error) {
		n, ok := parseInt(value)
		if !ok || int(n) < lo || int(n) > hi {
			return "", Errorf(InvalidAttributeValue, "Invalid value for the parameter %s. "+
				"It must be an integer from %d to %d.", name, lo, hi)
		}
		return strconv.Itoa(int(n)), nil
	}
}

func boolean(name, value string) (string, *Error) {
	return oneOf("true", "false")(name, strings.ToLower(value))
}

// onlyTrue validates a flag that cannot be turned off.
func onlyTrue(name, value string) (string, *Error) {
	return oneOf("true")(name, strings.ToLower(value))
}

func oneOf(values ...string) func(name, value string) (string, *Error) {
	return func(name, value string) (string, *Error) {
		if slices.Contains(values, value) {
			return value, nil
		}
		return "", Errorf(InvalidAttributeValue, "Invalid value for the parameter %s. It must be %s.",
			name, strings.Join(values, " or "))
	}
}

// removable wraps a validator so that it also accepts the empty value, which removes the attribute.
func removable(canonical func(name, value string) (string, *Error)) func(name, value string) (string, *Error) {
	return func(name, value string) (string, *Error) {
		if value == "" {
			return "", nil
		}
		return canonical(name, value)
	}
}

// kmsKeyID accepts any key ID, ARN or alias, because sqsd never resolves KMS keys.
func kmsKeyID(name, value string) (string, *Error) {
	if len(value) > MaxKMSKeyIDLength || !isText(value) {
		return "", BadAttribute(name)
	}
	return value, nil
}

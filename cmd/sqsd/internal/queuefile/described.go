package queuefile

import "sqsd/wire"

// DescribedTopic is a topic as SNS describes it.
type DescribedTopic struct {
	Name          string                       `json:"name"`
	Attributes    map[string]string            `json:"attributes"`
	Tags          map[string]string            `json:"tags"`
	Subscriptions map[string]map[string]string `json:"subscriptions"` // their attributes, by queue name
}

// SubscriptionSettings returns the attributes of a subscription that clients can set and that are not at their default.
func SubscriptionSettings(attributes map[string]string) map[string]string {
	settings := map[string]string{}
	for name, value := range attributes {
		set := &wire.SetSubscriptionAttributesRequest{}
		if set.Attributes = (wire.Pairs{{Name: name, Value: value}}); wire.ValidateContent(set) == nil && set.Attributes[0].Value != "" {
			settings[name] = value
		}
	}
	return settings
}

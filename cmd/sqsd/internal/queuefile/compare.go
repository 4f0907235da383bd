package queuefile

import (
	"fmt"

	"sqsd/wire"
)

// Difference is an attribute or tag whose current value differs from the queue file.
type Difference struct {
	Queue  string
	Name   string // of the attribute or tag
	IsTag  bool
	Is     string // empty if the queue does not have it
	Wanted string
}

// What names the attribute or tag for display.
func (d Difference) What() string {
	if d.IsTag {
		return "tag " + d.Name
	}
	return d.Name
}

func (d Difference) String() string {
	return fmt.Sprintf("%s: %s is %q, but the file specifies %q", d.Queue, d.What(), d.Is, d.Wanted)
}

// Compare returns the differences between a declared queue and an existing one. It ignores attributes and tags that the file omits.
func Compare(wanted *wire.CreateQueueRequest, attributes, tags wire.Pairs) (all []Difference) {
	for _, p := range wanted.Attributes {
		if wire.DifferingAttribute(attributes, wire.Pairs{p}) != "" {
			is, _ := attributes.Get(p.Name)
			all = append(all, Difference{wanted.QueueName, p.Name, false, is, p.Value})
		}
	}
	for _, p := range wanted.Tags {
		if is, found := tags.Get(p.Name); !found || is != p.Value {
			all = append(all, Difference{wanted.QueueName, p.Name, true, is, p.Value})
		}
	}
	return all
}

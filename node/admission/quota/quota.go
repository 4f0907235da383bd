package quota

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/go-json-experiment/json"
)

// Quota limits the queues and topics whose names start with a prefix. A limit of 0 means none.
type Quota struct {
	Prefix    string `json:"prefix"`
	MaxBytes  uint64 `json:"maxBytes,omitzero"`
	MaxQueues int    `json:"maxQueues,omitzero"`
}

// Pattern returns the prefix as a policy would have it.
func (q Quota) Pattern() string { return q.Prefix + "*" }

// prefixPattern allows no dot before the end of a FIFO name, and so rejects a file name to which a shell has expanded the pattern.
var prefixPattern = regexp.MustCompile(`^[A-Za-z0-9_-]{0,256}$|^[A-Za-z0-9_-]{1,251}\.fifo$`)

// ParsePrefix returns the prefix of a pattern such as shop-*. The asterisk is optional, except for the empty prefix.
func ParsePrefix(pattern string) (string, error) {
	prefix := strings.TrimSuffix(strings.TrimSpace(pattern), "*")
	if strings.TrimSpace(pattern) == "" || !prefixPattern.MatchString(prefix) {
		return "", fmt.Errorf("invalid prefix %q: write the start of a queue name, such as 'shop-*' in quotes, or '*' for all queues", pattern)
	}
	return prefix, nil
}

// Document is the part of the user database that has the quotas, sorted by prefix. Every shard stores that database, so a node knows the
// quotas as long as it has any replica.
type Document struct {
	Quotas []Quota `json:"quotas,omitempty"`
}

// read returns the quotas of a user database. One that cannot be parsed has none.
func read(document string) []Quota {
	var d Document
	if json.Unmarshal([]byte(document), &d) != nil {
		return nil
	}
	return d.Quotas
}

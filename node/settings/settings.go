package settings

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Access says how requests are checked. Higher values are stricter, and zero means unspecified.
type Access uint8

// The levels of access control.
const (
	Unsigned Access = iota + 1 // authentication is off
	Signed                     // requests must be signed, and policies are ignored
	Audited                    // policies are evaluated, but only logged
	Enforced
)

var accessNames = []string{"", "off", "off with --credentials", "log", "enforce"}

func (a Access) String() string { return accessNames[a] }

// AccessOf returns the level for a value of --access, given whether requests must be signed.
func AccessOf(mode string, signed bool) Access {
	a := Access(max(0, slices.Index(accessNames, mode)))
	if signed {
		return max(a, Signed)
	}
	return a
}

// NoKey is the active key while messages are not encrypted.
const NoKey = "off"

// The values of Settings.SourceAddress.
const (
	OfClient = "client"
	OfProxy  = "proxy"
)

// Settings are the cluster-wide settings. They hold no secrets.
type Settings struct {
	Account, Region    string
	Access             Access
	TrustForwarded     bool
	SourceAddress      string // whose address policies test; OfProxy after an explicit --trust-forwarded=false
	EncryptedDisks     bool
	AutoCreateQueues   bool
	MaxQueueBytes      uint64
	DeletedQueueWindow time.Duration
	PurgeWindow        time.Duration
	ReplaceAfter       time.Duration
	LeaderZones        []string // the zones whose nodes should lead, sorted; empty for all
	QueueFile          string   // a digest of its definitions; empty if there is none
	Profiles           []string // a fingerprint of each profile in the credentials file, sorted
	Keys               []string // the IDs of the encryption keys, sorted
	ActiveKey          string   // the key that encrypts, or NoKey
	DedupKey           string   // the key from which content-based deduplication IDs derive
}

// The flags that [Local.Unset] may name.
const (
	AccessFlag  = "access"
	AccountFlag = "account"
	RegionFlag  = "region"
)

const queueFileName = "queues:digest"

// field describes one setting.
type field struct {
	name  string // a flag, and after a colon a part of its file; stored and sent, so it must not change
	value any    // a pointer into Settings
	// isHarmless means that a node loses no message and grants no access if it runs with its own value.
	isHarmless bool
}

func (s *Settings) fields() []field {
	return []field{
		{name: AccountFlag, value: &s.Account},
		{name: RegionFlag, value: &s.Region},
		{name: AccessFlag, value: &s.Access},
		{name: "trust-forwarded", value: &s.TrustForwarded},
		{name: "trust-forwarded:source address", value: &s.SourceAddress},
		{name: "encrypted-disks", value: &s.EncryptedDisks, isHarmless: true},
		{name: "auto-create-queues", value: &s.AutoCreateQueues, isHarmless: true},
		{name: "max-queue-bytes", value: &s.MaxQueueBytes},
		{name: "deleted-queue-window", value: &s.DeletedQueueWindow, isHarmless: true},
		{name: "purge-window", value: &s.PurgeWindow, isHarmless: true},
		{name: "replace-after", value: &s.ReplaceAfter, isHarmless: true},
		{name: "leader-zone", value: &s.LeaderZones, isHarmless: true},
		{name: queueFileName, value: &s.QueueFile, isHarmless: true},
		{name: profilesName, value: &s.Profiles},
		{name: "encryption-keys:keys", value: &s.Keys},
		{name: "encryption-keys:active key", value: &s.ActiveKey},
		{name: "encryption-keys:first key", value: &s.DedupKey},
	}
}

// Flags returns the names of the flags that the nodes vote on.
func Flags() (names []string) {
	for _, f := range new(Settings).fields() {
		flag, _, _ := strings.Cut(f.name, ":")
		names = append(names, flag)
	}
	return slices.Compact(names)
}

// needsAllVotes reports whether a majority is too little to change a setting. A new account or region invalidates the ARNs in policies,
// and a shard adopts it only from all its replicas.
func needsAllVotes(name string) bool { return name == AccountFlag || name == RegionFlag }

// Values are settings as text, by name. Each element of a set has a name of its own, so that nodes vote on it separately. A missing name
// has no value.
type Values map[string]string

// present is the value of a set, and of each of its elements.
const present = "+"

// elements returns the elements of a set, sorted.
func (v Values) elements(set string) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if element, ok := strings.CutPrefix(name, set+"/"); ok {
			all = append(all, element)
		}
	}
	return all
}

func (s Settings) values() Values {
	all := Values{}
	for _, f := range s.fields() {
		if set, ok := f.value.(*[]string); ok {
			all[f.name] = present
			for _, element := range *set {
				all[f.name+"/"+element] = present
			}
		} else if text := f.text(); text != "" {
			all[f.name] = text
		}
	}
	return all
}

// with returns s with the settings that have a value replaced.
func (s Settings) with(all Values) Settings {
	for _, f := range s.fields() {
		if all[f.name] != "" {
			f.set(all)
		}
	}
	return s
}

func (f field) text() string {
	switch v := f.value.(type) {
	case *string:
		return *v
	case *bool:
		return strconv.FormatBool(*v)
	case *uint64:
		return strconv.FormatUint(*v, 10)
	case *[]string:
		return strings.Join(*v, ",")
	}
	return f.value.(fmt.Stringer).String()
}

// set is the inverse of [Settings.values], which has produced every value on some node.
func (f field) set(all Values) {
	text := all[f.name]
	switch v := f.value.(type) {
	case *string:
		*v = text
	case *bool:
		*v, _ = strconv.ParseBool(text)
	case *uint64:
		*v, _ = strconv.ParseUint(text, 10, 64)
	case *time.Duration:
		*v, _ = time.ParseDuration(text)
	case *Access:
		*v = AccessOf(text, false)
		if *v == 0 { // a mode of a later release
			*v = Enforced
		}
	case *[]string:
		*v = all.elements(f.name)
	}
}

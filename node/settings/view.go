package settings

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/node/access/iam"
	"sqsd/node/task"
	"sqsd/wire"
)

// Local is what a node's own flags and files say.
type Local struct {
	Settings
	// Unset names the flags that keep their stored values. Settings has their defaults, and in a [View] the values that they keep.
	Unset []string
	// ForgottenKeys are stored encryption keys that the operator has given up.
	ForgottenKeys []string
	// RetiredKeys were removed from the key file while the node ran. It can use them for as long as the cluster has them.
	RetiredKeys []string
	// NeededKey is a key that the node has lacked for a message.
	NeededKey string
	// ProfileNames has the name of each profile, by fingerprint.
	ProfileNames map[string]string

	file   []Profile
	rights map[string]string // see Message.Rights
}

// View is an immutable snapshot of the settings in effect on a node.
type View struct {
	// Settings has the cluster's values, and the node's own where the cluster has none.
	Settings
	Own Local
	// Known means that the node has a record of the cluster's values. Confirmed means that it has checked the record since it started.
	Known, Confirmed bool
	// Policies evaluates policies in the cluster's account and region.
	Policies *iam.Cache

	agreed       Values
	isSingleNode bool
	isCurrent    bool
	disputed     []string // see disputedName
	missingKey   error
	tied         []string // the flags that prevent the first record
}

// Unconfirmed returns an error that wraps [ErrUnconfirmed], or nil if the settings are confirmed.
func (v *View) Unconfirmed() error {
	switch {
	case v.Confirmed:
		return nil
	case len(v.tied) > 0:
		return fmt.Errorf("%w (they differ in %s)", ErrUnconfirmed, strings.Join(v.tied, ", "))
	}
	return ErrUnconfirmed
}

// Tied returns the flags that keep a new cluster waiting, because no value of theirs has a majority.
func (v *View) Tied() []string { return v.tied }

// IsQueueFileAgreed reports whether QueueFile is the current choice of a majority, and not only this node's.
func (v *View) IsQueueFileAgreed() bool {
	if v.isSingleNode {
		return true
	}
	return v.isCurrent && v.agreed[queueFileName] != ""
}

// MayApplyQueueFile reports whether the node's queue file, and the namespace of its ARNs, do not contradict the cluster's.
func (v *View) MayApplyQueueFile(needsMajority bool) bool {
	switch {
	case !v.Confirmed:
		return false
	case v.QueueFile != v.Own.QueueFile: // the cluster has another file
		return false
	case v.Account != v.Own.Account || v.Region != v.Own.Region: // the file's ARNs would be wrong
		return false
	}
	return !needsMajority || v.IsQueueFileAgreed()
}

// EntryAccess returns how the node checks its own clients. Its peers can raise that level, but never open a listener that its operator
// has protected.
func (v *View) EntryAccess() Access {
	if !v.Known || v.DoubtsAccess() {
		return Enforced
	}
	return max(v.Access, v.Own.Access)
}

// MissingKey returns an error if the node lacks an encryption key that the cluster is using.
func (v *View) MissingKey() error { return v.missingKey }

func (v *View) findMissingKey() error {
	switch {
	case v.ActiveKey != "" && v.ActiveKey != NoKey && v.Own.lacksKey(v.ActiveKey):
		return fmt.Errorf("%w; if no node has the key, restart all with %s", LacksKey(v.ActiveKey), v.Own.forgetFlag(v.Settings))
	case slices.Contains(v.Keys, v.Own.NeededKey) && v.Own.lacksKey(v.Own.NeededKey):
		return LacksKey(v.Own.NeededKey)
	}
	return nil
}

// LacksKey is the error for a key of the cluster that this node does not have.
type LacksKey string

func (id LacksKey) Error() string {
	return fmt.Sprintf("this node lacks the cluster's encryption key %s: give it the --encryption-keys file of its peers", string(id))
}

// Mismatches describes each setting in which the node differs from the cluster.
func (v *View) Mismatches() (all []string) {
	used := v.fields()
	compared := v.Own.Settings
	compared.Profiles, _ = v.splitOwnProfiles()
	for i, own := range compared.fields() {
		has, want := cmp.Or(own.text(), "none"), cmp.Or(used[i].text(), "none")

		switch flag, part, isFile := strings.Cut(own.name, ":"); {
		case slices.Contains(v.tied, "--"+flag):
			if isFile {
				has = "the " + part + " " + has
			}
			all = append(all, fmt.Sprintf("--%s has no majority, so the cluster waits (this node has %s)", flag, has))
		case has == want, own.name == queueFileName && v.Own.QueueFile == "": // a queue file need not be on every node
		case own.name == profilesName:
			all = append(all, fmt.Sprintf("--%s %s", flag, v.profileMismatches()))
		case isFile:
			all = append(all, fmt.Sprintf("--%s has the %s %s, but the cluster uses %s", flag, part, has, want))
		default:
			all = append(all, fmt.Sprintf("--%s is %s, but the cluster uses %s", flag, has, want))
		}
	}
	return all
}

// Await waits until the settings are confirmed. A node must not even authenticate a client before that.
func (a *Agreement) Await(ctx context.Context) *wire.Error {
	return a.AwaitWith(ctx, func() error { return nil })
}

// AwaitWith is like Await, but also waits until check returns nil.
func (a *Agreement) AwaitWith(ctx context.Context, check func() error) *wire.Error {
	const pause = 10 * time.Millisecond
	for end := time.Duration(0); ; {
		err := cmp.Or(a.View().Unconfirmed(), check())
		if err == nil {
			return nil
		}
		end = cmp.Or(end, a.rt.Elapsed()+a.cfg.Timeout)
		if a.rt.Elapsed() >= end || task.Sleep(ctx, a.rt, pause) != nil {
			return Unavailable(err)
		}
	}
}

// Admit waits like Await, and then returns an error if the node cannot serve a request as its peers would.
func (a *Agreement) Admit(ctx context.Context, req wire.Request) *wire.Error {
	if err := a.Await(ctx); err != nil {
		return err
	}
	if err := a.View().MissingKey(); err != nil {
		if _, receives := req.(*wire.ReceiveMessageRequest); receives || wire.IsSend(req) {
			return Unavailable(err)
		}
	}
	return nil
}

// Unavailable returns the response to a request that another node may be able to serve.
func Unavailable(why error) *wire.Error {
	return wire.ReasonNodeSettings.Err(why)
}

// AllowsCopy implements replica.Config.AuthorizeCopy.
func (a *Agreement) AllowsCopy(topic, queue, policy string) bool {
	return a.View().Policies.AllowsCopy(topic, queue, policy, a.rt.Now())
}

package auth

import (
	"context"
	"sync"

	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

// CallerName returns the name under which the holder of an access key appears in client lists, metrics and the audit log. It is empty if
// the key is not valid.
func CallerName(known *users.Registry, accessKey string) string { return known.User(accessKey).Name() }

// clientsPermission returns the permission to see the clients of a resource. Listing tags belongs to owners and auditors: the built-in
// policies of producers and consumers lack it, so those who share a queue do not learn each other's addresses.
func clientsPermission(r wire.Resource) iam.Permission {
	if r.Kind == wire.TopicKind {
		return iam.PermissionsFor("ListTagsForResource", r)[0]
	}
	return iam.PermissionsFor("ListQueueTags", r)[0]
}

// PermitClients returns an error unless the caller may see the clients of a queue or topic.
func (a *Authorizer) PermitClients(ctx context.Context, by *wire.Caller, r wire.Resource) *wire.Error {
	if err := a.cfg().Users.Confirm(ctx, by.Identity); err != nil || !a.Restricts(by) {
		return err
	}
	return a.permit(ctx, by, clientsPermission(r))
}

// policyReaders is the number of policies that FilterClients reads at once. Concurrent reads share a leader's round trips.
const policyReaders = 32

// FilterClients deletes the resources whose clients the caller may not see. The caller's own policies must allow a resource, so that a
// team cannot make the node read the policies of all other teams' queues.
func (a *Authorizer) FilterClients(ctx context.Context, by *wire.Caller, resources map[wire.Resource]bool) (failure *wire.Error) {
	if err := a.cfg().Users.Confirm(ctx, by.Identity); err != nil || !a.Restricts(by) {
		return err
	}

	candidates := make(chan wire.Resource, len(resources))
	for r := range resources {
		if a.Decide(by, clientsPermission(r), "").Allowed() {
			candidates <- r
		}
	}
	close(candidates)
	clear(resources)

	var mu sync.Mutex
	var readers sync.WaitGroup
	for range min(policyReaders, len(candidates)) {
		readers.Go(func() {
			for r := range candidates {
				err := a.permit(ctx, by, clientsPermission(r))
				failed := err != nil && err.Code != wire.AccessDenied
				mu.Lock()
				if err == nil {
					resources[r] = true
				} else if failed {
					failure = err
				}
				mu.Unlock()
				if failed {
					return
				}
			}
		})
	}
	readers.Wait()
	return failure
}

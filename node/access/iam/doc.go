// Package iam evaluates access policies as AWS does within a single account.
//
// A user has identity-based policies ([Account.User]). A queue may have a resource-based policy, its Policy attribute
// ([Account.QueuePolicy]). A statement allows or denies actions on queues, optionally for certain principals and under conditions.
// [Decide] combines all statements that apply to a request, regardless of their order:
//
//  1. an explicit deny wins;
//  2. otherwise one allow is sufficient;
//  3. otherwise the request is denied.
//
// Policies do not apply to administrators, so an administrator can always correct a policy that locks everyone else out.
//
// The parser rejects every element that it does not support; [Account.StoredPolicy] handles a policy that was stored nevertheless. Other
// accounts, services and resources may be named; they match nothing here, so [Account.CheckRestrictions] rejects them where a new
// policy relies on a match to deny.
//
// Quoted titles in comments and tests refer to pages of the AWS documentation. The package reads neither clocks nor files, and only
// [Cache] has a lock.
package iam

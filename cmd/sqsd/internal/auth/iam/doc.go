// Package iam decides who may do what to a queue, by policies as Amazon Web Services evaluates them within one account.
//
// Policies are of two kinds. A user has identity-based ones, which say what it may do ([Account.User]). A queue may have a
// resource-based one, its attribute Policy, which says who may use it ([Account.QueuePolicy]). A statement of a policy allows
// or denies some actions on some queues, perhaps to some principals, and under some conditions. All that apply to a [Call]
// count, whatever their order and whatever policy they are in ([Decide]):
//
//  1. one that denies the call decides;
//  2. else one that allows it is enough;
//  3. else the call is denied.
//
// The owner of the account is above all that: no policy binds it. So there is always somebody who can mend a policy.
//
// What a policy says is either understood or refused when the policy is read. So no part of it can be ignored later. Names of
// other accounts, services and resources are understood: nobody here has them.
//
// The names of the rules in comments and tests are titles of pages of the AWS documentation. The package reads no clock and
// no files, and [Cache] alone has a lock.
package iam

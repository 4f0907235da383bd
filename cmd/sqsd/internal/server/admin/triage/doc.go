// Package triage finds messages in a queue, and redrives, deletes or restores a selection of them. The console and the CLI both use it, so
// they decode, match and select alike.
//
// A change has two steps. [Peek.PlanRedrive] or [Peek.PlanDelete] evaluates a [Filter] once and returns a [Plan] to show to the user.
// [Redrive] or [Delete] then takes the plan's messages by position and ID, so messages that arrive in between are never affected.
//
// An undelete has the same steps for any number of messages: [Do.PreviewUndelete] returns a [Preview], and [Do.Undelete] restores its
// selection in steps, between which the caller shows the progress.
package triage

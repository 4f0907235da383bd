package linearize

import (
	"sqsd/model/spec"
	"sqsd/wire"
)

// isEdit reports whether a request changes a queue's tags or permissions.
func isEdit(req wire.Request) bool {
	switch req.(type) {
	case *wire.TagQueueRequest, *wire.UntagQueueRequest, *wire.AddPermissionRequest, *wire.RemovePermissionRequest:
		return true
	}
	return false
}

// edit applies a change of tags or permissions, or returns the expected error. It ignores other operations.
func (s *nameState) edit(in *nameInput) *wire.Error {
	if !s.exists {
		return nil
	}

	policy, _ := s.attributes.Get(wire.AttrPolicy)
	if in.addsID {
		policy = spec.WithPolicyID(policy)
	}

	var err *wire.Error
	switch r := in.op.Request.(type) {
	case *wire.TagQueueRequest:
		tags, err := wire.MergeTags(s.tags, r.Tags)
		if err == nil {
			s.tags = tags
		}
		return err
	case *wire.UntagQueueRequest:
		s.tags = wire.RemoveTags(s.tags, r.TagKeys)
		return nil
	case *wire.AddPermissionRequest:
		policy, err = wire.AddStatement(policy, in.arn, r, false)
	case *wire.RemovePermissionRequest:
		policy, err = wire.RemoveStatement(policy, r.Label)
	default:
		return nil
	}

	if err == nil {
		s.set(wire.Pairs{{Name: wire.AttrPolicy, Value: policy}})
	}
	return err
}

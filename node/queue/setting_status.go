package queue

import (
	"slices"

	"sqsd/wire"
)

// SettingStatus is the state of one [wire.QueueSetting] of a queue.
type SettingStatus struct {
	// Tag is the value as it was set, and InEffect the canonical value that the queue uses. Either may be empty.
	Name, Tag, InEffect string
}

func settingStatus(s wire.QueueSetting, attributes, tags wire.Pairs) SettingStatus {
	attribute, _ := attributes.Get(s.Name)
	tag, _ := tags.Get(s.Name)
	return SettingStatus{s.Name, tag, s.InEffect(attribute, tag)}
}

// settingStatuses returns the value of [Status.Settings].
func (q *queue) settingStatuses() *[]SettingStatus {
	var all []SettingStatus
	for setting := range wire.QueueSettings() {
		if s := settingStatus(setting, q.attributes, q.tags); s.Tag != "" || s.InEffect != "" {
			all = append(all, s)
		}
	}
	if all == nil {
		return nil
	}
	return new(all)
}

// Setting returns the state of the setting with the given name.
func (s *Status) Setting(name string) SettingStatus {
	if s.Settings == nil {
		return SettingStatus{Name: name}
	}
	if i := slices.IndexFunc(*s.Settings, func(s SettingStatus) bool { return s.Name == name }); i >= 0 {
		return (*s.Settings)[i]
	}
	return SettingStatus{Name: name}
}

package value

import (
	"fmt"
	"strings"

	"sqsd/cmd/internal/spelling"
	"sqsd/wire"
)

// TagFault explains why a queue's setting is not what its tag says, with the command that corrects it. attribute is the queue's attribute
// of the same name. The result is empty if the two agree, or if the tag is not a setting.
func TagFault(queue, tag, text, attribute string) string {
	s, found := wire.LookupSetting(tag)
	if !found {
		return ""
	}

	inEffect := s.InEffect(attribute, text)
	command := fmt.Sprintf("sqsd queue set %s --%s", queue, s.Flag())
	switch canonical, err := s.Parse(queue, text); {
	case err != nil && !s.AppliesTo(queue):
		return fmt.Sprintf("%v; run sqsd queue set %s --untag %s", err, queue, tag)
	case err != nil && inEffect != "":
		return fmt.Sprintf("%q is invalid (%v), so the queue still uses %q; run %s VALUE", text, err, inEffect, command)
	case err != nil:
		return fmt.Sprintf("%q is invalid (%v); run %s VALUE", text, err, command)
	case canonical == inEffect:
		return ""
	case canonical == "":
		return fmt.Sprintf("the queue still uses %q; run %s off", inEffect, command)
	default:
		return fmt.Sprintf("%q is inactive; run %s '%s'", text, command, canonical)
	}
}

// UnknownTag describes a tag for which [wire.IsUnknownTag] holds, with what the user may have meant.
func UnknownTag(tag string) string {
	problem := fmt.Sprintf("the tag %q has no effect", tag)
	switch strings.ToLower(tag) {
	case wire.AttrPaused:
		return problem + ": use sqsd queue pause"
	case wire.AttrRetryNow:
		return problem + ": use sqsd queue retry"
	}

	known := wire.SettingTags()
	if likely := spelling.DidYouMean("", tag, known); likely != "" {
		return problem + likely
	}
	return problem + ": the known ones are " + strings.Join(known, ", ")
}

package wire

import (
	"testing"
)

func TestErrorTableIsCompleteAndDistinct(t *testing.T) {
	seen := map[string]bool{}
	for code := Code(1); code.Known(); code++ {
		info := codes[code]
		if info.shape == "" || info.query == "" || info.status < 400 || info.status > 599 || seen[info.query] || seen[info.shape] {
			t.Errorf("code %d: %+v", code, info)
		}
		seen[info.query], seen[info.shape] = true, true
	}
}

// TestUnusedErrorCodes lists the errors in the API model that sqsd never returns. Subtests are named by Query code.
func TestUnusedErrorCodes(t *testing.T) {
	for _, query := range []string{
		"InvalidIdFormat", "AWS.SimpleQueueService.MessageNotInflight", "KMS.AccessDeniedException", "KMS.DisabledException",
		"KMS.InvalidKeyUsageException", "KMS.InvalidStateException", "KMS.NotFoundException", "KMS.OptInRequired",
		"KMS.ThrottlingException",
	} {
		t.Run(query, func(t *testing.T) {
			for code := Code(1); code.Known(); code++ {
				if code.Query() == query {
					t.Errorf("code %d uses this name", code)
				}
			}
		})
	}
}

func TestActionTableNames(t *testing.T) {
	for name, row := range actions {
		if got := row.NewRequest().Action(); got != name {
			t.Errorf("the table entry %s creates a %s request", name, got)
		}
	}
}

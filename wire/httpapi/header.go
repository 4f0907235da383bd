package httpapi

import "net/http"

// Field is [http.Header.Get] for a name in canonical form. It skips the check of that form, which costs more than the lookup.
func Field(h http.Header, name string) string {
	if values := h[name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

package console

import (
	"net/http"
	"strings"

	"sqsd/wire"
)

const (
	// maxFormBytes limits a form's body. It fits the largest message of line breaks, each of which takes seven bytes.
	maxFormBytes = 8 * wire.MaxMessageBytes
	// maxFormText limits the decoded values, which a rejected form shows again, escaped. It fits the largest message in base64.
	maxFormText = 3 * wire.MaxMessageBytes / 2
)

// parseForm parses a request's form, and reports whether it is well-formed and within the limits.
func parseForm(w http.ResponseWriter, r *http.Request) bool {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	if r.ParseForm() != nil {
		return false
	}

	size, letters := 0, 0
	for name, values := range r.Form {
		for _, value := range values {
			size += len(name)
			if strings.HasSuffix(name, "-breaks") { // see lineBreaksOf
				letters += len(value)
			} else {
				size += len(value) - strings.Count(value, "\r\n") // a browser submits each line break as two bytes
			}
		}
	}
	return size <= maxFormText && letters <= wire.MaxMessageBytes
}

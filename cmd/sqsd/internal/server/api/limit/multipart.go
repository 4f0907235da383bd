package limit

import (
	"net/http"
	"strings"
)

// maxMultipartBytes is ample for the parameters of any route. None accepts a file in a form.
const maxMultipartBytes = 64 << 10

// Multipart bounds multipart bodies. [http.Request.FormValue] parses one for any method, even GET, and would keep 32 MiB in memory and the
// rest in temporary files.
func Multipart(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(strings.ToLower(r.Header.Get("Content-Type")), "multipart/") {
			if r.ContentLength > maxMultipartBytes {
				http.Error(w, "a multipart form can have at most 64 KiB", http.StatusRequestEntityTooLarge)
				return
			}
			r.Body = http.MaxBytesReader(w, r.Body, maxMultipartBytes)
		}
		next.ServeHTTP(w, r)
	})
}

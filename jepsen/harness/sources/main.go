// Command sources prints the version and the source directory of each release, for shell scripts.
package main

import (
	"fmt"
	"log"

	"sqsd/jepsen/harness"
)

func main() {
	for _, r := range harness.Releases {
		source, err := r.Source()
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(r.Version, source)
	}
}

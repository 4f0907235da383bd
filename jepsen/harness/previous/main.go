// Command previous prints the version and the source directory of the previous release, for shell scripts.
package main

import (
	"fmt"
	"log"

	"sqsd/jepsen/harness"
)

func main() {
	r := harness.PreviousRelease()
	source, err := r.Source()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(r.Version, source)
}

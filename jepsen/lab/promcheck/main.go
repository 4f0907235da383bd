// Command promcheck checks that every shipped alert and dashboard panel gets its data from a Prometheus that scrapes a cluster.
//
//	promcheck -prometheus URL -endpoint URL [-namespace NAME] [-job NAME] [-deploy DIR]
//
// It uses a queue and a topic of its own, and waits until every selector finds series of that cluster, every query evaluates and every
// panel shows something. If that takes too long, it lists what is missing and exits with 1.
//
// The access key, the region and the CA (AWS_CA_BUNDLE) come from the environment, as for the AWS CLI.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"time"
)

var (
	prometheusURL = flag.String("prometheus", "", "the `URL` of Prometheus")
	endpoint      = flag.String("endpoint", "", "the `URL` of the cluster's SQS endpoint")
	namespace     = flag.String("namespace", "", "the cluster's namespace label, if it has one")
	job           = flag.String("job", "sqsd", "the cluster's job label")
	deploy        = flag.String("deploy", "docs/deploy", "the `directory` with alerts.yml and grafana.json")
	timeout       = flag.Duration("timeout", 2*time.Minute, "how long to wait for the series")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	log.SetPrefix("promcheck: ")

	if *prometheusURL == "" || *endpoint == "" || flag.NArg() > 0 {
		log.Fatal("usage: promcheck -prometheus URL -endpoint URL [flags]")
	}
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) (err error) {
	checks, err := readChecks(*deploy, cluster{*namespace, *job})
	if err != nil {
		return err
	}

	w, err := newWorkload(ctx, *endpoint)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.remove(ctx)) }()

	total := len(checks)
	for deadline := time.Now().Add(*timeout); ; time.Sleep(2 * time.Second) {
		if err := w.step(ctx); err != nil { // in every round, because a rate needs a change between two scrapes
			return err
		}
		if checks, err = failing(*prometheusURL, checks); err == nil {
			log.Printf("all %d checks passed", total)
			return nil
		} else if time.Now().After(deadline) {
			return err
		}
	}
}

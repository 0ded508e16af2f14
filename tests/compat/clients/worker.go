// A share consumer that ../workers.py controls through stdin: worker SERVERS QUEUE MODE
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var statuses = map[string]kgo.AckStatus{
	"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject, "renew": kgo.AckRenew,
}

func poll(client *kgo.Client, held map[string]*kgo.Record) string {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	reply := "ok"
	for _, job := range client.PollFetches(ctx).Records() {
		held[string(job.Value)] = job
		reply += fmt.Sprintf(" %s:%d", job.Value, job.DeliveryCount())
	}
	return reply
}

func commit(client *kgo.Client, failures chan error) string {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	err := client.FlushAcks(ctx)
	for len(failures) > 0 {
		err = <-failures
	}
	if err != nil {
		return fmt.Sprintf("error %q", err)
	}
	return "ok"
}

func main() {
	failures := make(chan error, 1000)
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ShareGroup(os.Args[2]), kgo.ConsumeTopics("jobs"),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if !results.Ok() {
				failures <- results.Error()
			}
		}),
	}
	if os.Args[3] == "guide" { // franz-go has no setting for implicit or explicit acknowledgements
		options = append(options, kgo.ShareMaxRecords(10), kgo.ShareMaxRecordsStrict())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	held := map[string]*kgo.Record{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "poll":
			fmt.Println(poll(client, held))
		case "commit":
			fmt.Println(commit(client, failures))
		default:
			for _, name := range words[1:] {
				held[name].Ack(statuses[words[0]])
			}
			fmt.Println("ok")
		}
	}
}

// The round trip of franz-go; see ../clients.py.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	servers, name, ctx := kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), os.Args[2], context.Background()
	producer, err := kgo.NewClient(servers, kgo.TransactionalID(name), kgo.DefaultProduceTopic(name))
	check(err)
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 3, ReplicationFactor: 3}}
	_, err = create.RequestWith(ctx, producer)
	check(err)
	check(producer.BeginTransaction())
	check(producer.ProduceSync(ctx, kgo.StringRecord("aborted")).FirstErr())
	check(producer.EndTransaction(ctx, kgo.TryAbort))
	var records []*kgo.Record
	for i := 0; i < 100; i++ {
		records = append(records, kgo.KeyStringRecord(strconv.Itoa(i), strconv.Itoa(i)))
	}
	check(producer.BeginTransaction())
	check(producer.ProduceSync(ctx, records...).FirstErr())
	check(producer.EndTransaction(ctx, kgo.TryCommit))
	producer.Close()

	consumer, err := kgo.NewClient(servers, kgo.ConsumerGroup(name), kgo.ConsumeTopics(name),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	check(err)
	for count := 0; count < 100; {
		fetches := consumer.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			fmt.Println(string(record.Value))
			count++
		}
	}
	check(consumer.CommitUncommittedOffsets(ctx))
	consumer.Close()
}

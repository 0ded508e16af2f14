// Reads partitions with one of three Go clients; see ../holes.py.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type run struct {
	name      string
	servers   []string
	committed bool
	topic     string
	offset    int64
}

func (r run) say(words ...any) { fmt.Println(append([]any{r.name}, words...)...) }

func (r run) record(offset int64, value []byte) { r.say(offset, fmt.Sprintf("%x", value)) }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func withFranzGo(r run) {
	level := kgo.ReadUncommitted()
	if r.committed {
		level = kgo.ReadCommitted()
	}
	start := map[string]map[int32]kgo.Offset{r.topic: {0: kgo.NewOffset().At(r.offset)}}
	client := must(kgo.NewClient(kgo.SeedBrokers(r.servers...), kgo.FetchIsolationLevel(level), kgo.ConsumePartitions(start)))
	r.say("ready")
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, _ int32, err error) { r.say(err) })
		fetches.EachRecord(func(record *kgo.Record) { r.record(record.Offset, record.Value) })
	}
}

func withSarama(r run) {
	config := sarama.NewConfig()
	config.Consumer.Return.Errors = true
	if r.committed {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	partition := must(must(sarama.NewConsumer(r.servers, config)).ConsumePartition(r.topic, 0, r.offset))
	r.say("ready")
	go func() {
		for failure := range partition.Errors() {
			r.say(failure)
		}
	}()
	for record := range partition.Messages() {
		r.record(record.Offset, record.Value)
	}
}

func withKafkaGo(r run) {
	config := kafkago.ReaderConfig{Brokers: r.servers, Topic: r.topic, MaxWait: time.Second}
	if r.committed {
		config.IsolationLevel = kafkago.ReadCommitted
	}
	reader := kafkago.NewReader(config)
	must(0, reader.SetOffset(r.offset))
	r.say("ready")
	for {
		record := must(reader.ReadMessage(context.Background()))
		r.record(record.Offset, record.Value)
	}
}

func main() {
	read := map[string]func(run){"franz-go": withFranzGo, "sarama": withSarama, "kafka-go": withKafkaGo}[os.Args[1]]
	for _, name := range os.Args[3:] {
		parts := strings.Split(name, ":")
		offset := must(strconv.ParseInt(parts[2], 10, 64))
		go read(run{name, strings.Split(os.Args[2], ","), parts[0] == "committed", parts[1], offset})
	}
	select {}
}

// SPDX-License-Identifier: MIT

// What etcd's client does under pressure: the calls that it repeats by itself, many large puts, and floods.
package clients

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"
)

// rawCodec passes messages on as bytes, so decree's own services need no generated code.
type rawCodec struct{}

func (rawCodec) Name() string                          { return "proto" }
func (rawCodec) Marshal(v interface{}) ([]byte, error) { return v.([]byte), nil }
func (rawCodec) Unmarshal(data []byte, v interface{}) error {
	*v.(*[]byte) = append([]byte{}, data...)
	return nil
}

// invoke calls a method over the client's connection, and so with its rules for repeating.
func invoke(client *clientv3.Client, limit time.Duration, method, request string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var answer []byte
	err := client.ActiveConnection().Invoke(ctx, method, []byte(request), &answer, grpc.ForceCodec(rawCodec{}))
	return string(answer), err
}

// atOnce makes count calls concurrently, and returns how often each status code came back.
func atOnce(count int, call func(number int) error) map[codes.Code]int {
	ends := make(chan error)
	for i := 0; i < count; i++ {
		go func(number int) { ends <- call(number) }(i)
	}
	counts := map[codes.Code]int{}
	for i := 0; i < count; i++ {
		counts[grpcstatus.Code(<-ends)]++
	}
	return counts
}

func single(t *testing.T) (*cluster, *clientv3.Client) {
	c := launch(t, 1)
	t.Cleanup(func() { c.close(t.Failed()) })
	return c, c.dial(t)
}

func TestPressureLostChangesAreNotRepeated(t *testing.T) {
	c := three(t)
	client := c.dial(t, c.members[0])
	_, err := invoke(client, patience, "/decree.v1.Register/Set", "\x0a\x01k\x12\x05first")
	must(t, err)
	c.members[1].freeze()
	c.members[2].freeze()
	calls := []struct {
		method, request string
		limit           time.Duration
	}{
		{"Set", "\x0a\x01k\x12\x04once", 6 * time.Second},
		{"Set", "\x0a\x01l\x12\x04once", patience}, // the server's own time limit ends this one
		{"CompareAndSet", "\x0a\x01m", 6 * time.Second},
		{"Compact", "\x0a\x01n\x10\x01", 6 * time.Second},
	}
	same(t, "codes", atOnce(len(calls), func(i int) error {
		_, err := invoke(client, calls[i].limit, "/decree.v1.Register/"+calls[i].method, calls[i].request)
		return err
	}), map[codes.Code]int{codes.Unknown: len(calls)})
	c.members[1].thaw()
	c.members[2].thaw()
	history, err := invoke(client, patience, "/decree.v1.Register/History", "\x0a\x01k")
	must(t, err)
	if strings.Count(history, "once") > 1 {
		t.Errorf("one set has become several versions: %q", history)
	}
}

func TestPressureManyLargePuts(t *testing.T) {
	_, client := single(t)
	ctx, key := limited(t)
	value := strings.Repeat("v", 1000000)
	same(t, "codes", atOnce(150, func(int) error {
		_, err := client.Put(ctx, key, value)
		return err
	}), map[codes.Code]int{codes.OK: 150})
	same(t, "version", get(t, client, key).Kvs[0].Version, 150)
}

// Without a quorum the first calls stay open, and the later ones find no room.
func TestPressureFloodsAreRefused(t *testing.T) {
	c := three(t)
	clients := []*clientv3.Client{c.dial(t, c.members[0]), c.dial(t, c.members[0])}
	c.members[1].kill()
	c.members[2].kill()
	counts := atOnce(9000, func(i int) error {
		_, err := invoke(clients[i%2], patience, "/decree.v1.Register/Set", fmt.Sprintf("\x0a\x04%04d", i))
		return err
	})
	log, err := os.ReadFile(c.members[0].log)
	must(t, err)
	if lines := strings.Count(string(log), "request_refused"); counts[codes.ResourceExhausted] == 0 || lines < 1 || lines > 9 {
		t.Errorf("%d lines in the log, and the codes %v", lines, counts)
	}
}

func TestPressureFloodsOfPlansAreRefused(t *testing.T) {
	c := three(t)
	client := c.dial(t, c.leader(t))
	counts := atOnce(1000, func(i int) error {
		_, err := invoke(client, patience, "/decree.v1.Members/Set", "\x0a\x08n1,n2,n3")
		return err
	})
	if counts[codes.OK] == 0 || counts[codes.ResourceExhausted] == 0 || counts[codes.Unavailable] > 0 {
		t.Errorf("each plan is made or refused: %v", counts)
	}
}

// Compare-and-sets of one key take a round trip each, so the member cannot serve so many in time.
func TestPressureFloodsOfOneKeyAreRefused(t *testing.T) {
	c := three(t)
	client := c.dial(t, c.members[0])
	counts := atOnce(4000, func(i int) error {
		request := "\x0a\x01k\x10" + string([]byte{byte(i % 50)})
		_, err := invoke(client, patience, "/decree.v1.Register/CompareAndSet", request)
		return err
	})
	if counts[codes.OK] == 0 || counts[codes.OK]+counts[codes.ResourceExhausted] != 4000 {
		t.Errorf("each call is served or refused: %v", counts)
	}
}

// SPDX-License-Identifier: MIT

// A live migration from a real etcd and back, under writers, a watcher and the holder of a lock.
package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type move struct {
	t            *testing.T
	etcd, decree *cluster
	client       *clientv3.Client // of decree
	stop         context.CancelFunc
	writers      sync.WaitGroup
	session      *concurrency.Session
	lock         *concurrency.Mutex

	mutex    sync.Mutex
	acked    map[int64]string // the key of each acknowledged put, by its revision
	watched  map[int64]string
	last     int64 // the watcher's revision
	failures int
	longest  time.Duration // of one put
}

func startEtcd(t *testing.T, m *member) {
	program := filepath.Join(os.Getenv("DECREE_TEST_ETCD"), "etcd")
	log, _ := os.OpenFile(m.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	defer log.Close()
	m.process = exec.Command(program, m.arguments...)
	m.process.Stderr = log
	m.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := m.process.Start(); err != nil {
		t.Fatal(err)
	}
}

func threeOfEtcd(t *testing.T) *cluster {
	c := &cluster{folder: t.TempDir()}
	var spec []string
	for _, name := range []string{"e1", "e2", "e3"} {
		m := &member{name: name, endpoint: freePort(), peer: freePort(), log: filepath.Join(c.folder, name+".log")}
		c.members = append(c.members, m)
		spec = append(spec, name+"=http://"+m.peer)
	}
	for _, m := range c.members {
		m.arguments = []string{"--name", m.name, "--data-dir", filepath.Join(c.folder, m.name), "--initial-cluster", strings.Join(spec, ","),
			"--listen-client-urls", "http://" + m.endpoint, "--advertise-client-urls", "http://" + m.endpoint,
			"--listen-peer-urls", "http://" + m.peer, "--initial-advertise-peer-urls", "http://" + m.peer,
			"--heartbeat-interval", "50", "--election-timeout", "500", "--bcrypt-cost", "4", "--quota-backend-bytes", "2147483648"}
		startEtcd(t, m)
	}
	t.Cleanup(func() { c.close(false) })
	return c
}

func (m *move) command(words ...string) *exec.Cmd {
	return exec.Command(os.Getenv("DECREE"), append([]string{"migrate", "--endpoints", strings.Join(m.decree.endpoints(), ","),
		"--quiet-time", "300ms", "--max-pause", "10s"}, words...)...)
}

func (m *move) migrate(words ...string) {
	output, err := m.command(words...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("migrate %v: %v\n%s", words, err, output)
	}
	m.t.Logf("migrate %v:\n%s", words, output)
}

func (m *move) from() string { return "--from=" + strings.Join(m.etcd.endpoints(), ",") }

func (m *move) phase() string {
	var status struct{ Phase string }
	output, _ := m.command("--json").Output()
	json.Unmarshal(output, &status)
	return status.Phase
}

func (m *move) await(what string, isTrue func() bool) {
	for end := time.Now().Add(patience); !isTrue(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			m.t.Fatalf("not in time: %s; the phase is %s", what, m.phase())
		}
	}
}

func sure[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fill writes a history with a compaction, and so many further megabytes.
func (m *move) fill(megabytes int) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*patience)
	defer cancel()
	direct := m.etcd.dial(m.t)
	defer direct.Close()
	m.await("etcd serves", func() bool { _, err := direct.Put(ctx, "old", "0"); return err == nil })
	for i := 0; i < 10; i++ {
		sure(direct.Put(ctx, fmt.Sprint("old", i%4), fmt.Sprint(i)))
	}
	sure(direct.Compact(ctx, sure(direct.Delete(ctx, "old1")).Header.Revision))
	for i := 0; i < megabytes; i++ {
		var puts []clientv3.Op
		for k := 0; k < 100; k++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("bulk/", i, "/", k), strings.Repeat("x", 10000)))
		}
		sure(direct.Txn(ctx).Then(puts...).Commit())
	}
}

func (m *move) write(ctx context.Context, writer int) {
	defer m.writers.Done()
	for i := 0; ctx.Err() == nil; i++ {
		one, cancel := context.WithTimeout(context.Background(), patience)
		key, began := fmt.Sprint("w/", writer, "/", i%7), time.Now()
		response, err := m.client.Put(one, key, fmt.Sprint(i))
		m.mutex.Lock()
		if took := time.Since(began); took > m.longest {
			m.longest = took
		}
		if err != nil {
			m.failures++
		} else if other, is := m.acked[response.Header.Revision]; is {
			m.t.Errorf("the puts of %s and %s have the same revision", key, other)
		} else {
			m.acked[response.Header.Revision] = key
		}
		watched := m.last
		m.mutex.Unlock()
		if i%5 == 4 {
			m.client.Delete(one, key)
		}
		if lease, err := m.client.Grant(one, 600); i%20 == 0 && err == nil {
			m.client.Put(one, fmt.Sprint("leased/", writer, "/", i), "", clientv3.WithLease(lease.ID))
		} else if err == nil {
			m.client.Revoke(one, lease.ID)
		}
		if writer == 0 && i%25 == 24 {
			m.client.Compact(one, watched-5)
		}
		cancel()
		time.Sleep(40 * time.Millisecond) // the pace of the load
	}
}

func (m *move) watch(events clientv3.WatchChan) {
	for response := range events {
		m.mutex.Lock()
		for _, event := range response.Events {
			if event.Kv.ModRevision != m.last+1 && !strings.HasPrefix(string(event.Kv.Key), "leased/") {
				m.t.Errorf("the watch goes from revision %d to %d", m.last, event.Kv.ModRevision)
			}
			m.last = event.Kv.ModRevision
			m.watched[m.last] = string(event.Kv.Key)
		}
		m.mutex.Unlock()
	}
}

// newMove returns when decree follows etcd, and its clients work.
func newMove(t *testing.T, megabytes int) *move {
	m := &move{t: t, etcd: threeOfEtcd(t), decree: three(t), acked: map[int64]string{}, watched: map[int64]string{}}
	m.fill(megabytes)
	m.migrate(m.from())
	m.client = m.decree.dial(t)
	ctx, stop := context.WithCancel(context.Background())
	m.stop = stop
	t.Cleanup(func() { stop(); m.writers.Wait() })
	m.session = sure(concurrency.NewSession(m.client, concurrency.WithTTL(15)))
	m.lock = concurrency.NewMutex(m.session, "lock")
	if err := m.lock.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	m.last = sure(m.client.Get(ctx, "old")).Header.Revision
	go m.watch(m.client.Watch(context.Background(), "", clientv3.WithPrefix(), clientv3.WithRev(m.last+1)))
	for writer := 0; writer < 3; writer++ {
		m.writers.Add(1)
		go m.write(ctx, writer)
	}
	m.goOn(10)
	return m
}

func (m *move) goOn(puts int) {
	count := func() int { m.mutex.Lock(); defer m.mutex.Unlock(); return len(m.acked) }
	goal := count() + puts
	m.await("the writers go on", func() bool { return count() >= goal })
}

func (m *move) etcdIsFenced() bool {
	direct := m.etcd.dial(m.t)
	defer direct.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for {
		_, err := direct.Delete(ctx, "nothing")
		if err == nil || strings.Contains(err.Error(), "corrupt cluster") || ctx.Err() != nil {
			return err != nil
		}
	}
}

// judge ends the load. etcd serves then, and must have all that any client was told.
func (m *move) judge() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	m.goOn(10)
	m.stop()
	m.writers.Wait()
	direct := m.etcd.dial(m.t)
	revision := sure(direct.Put(ctx, "end", "")).Header.Revision
	m.await("the watch has all revisions", func() bool { m.mutex.Lock(); defer m.mutex.Unlock(); return m.last == revision })
	for revision, key := range m.acked {
		if m.watched[revision] != key {
			m.t.Errorf("revision %d was acknowledged for %s, and watched for %q", revision, key, m.watched[revision])
		}
	}
	sure(direct.Compact(ctx, revision-1))
	m.await("etcd's members have one hash", func() bool {
		hashes := map[uint32]bool{}
		for _, member := range m.etcd.members {
			response, err := direct.HashKV(ctx, member.endpoint, revision)
			if err != nil {
				return false
			}
			hashes[response.Hash] = true
		}
		return len(hashes) == 1
	})
	if !sure(direct.Txn(ctx).If(m.lock.IsOwner()).Commit()).Succeeded {
		m.t.Error("the lock is lost")
	}
	select {
	case <-m.session.Done():
		m.t.Error("the session has ended")
	default:
	}
	m.t.Logf("%d puts, %d failed, the longest took %v", len(m.acked), m.failures, m.longest)
}

// DECREE_TEST_MEGABYTES makes the store larger, to measure the pauses.
func TestMigrateThereAndBackFailsNoCall(t *testing.T) {
	megabytes, _ := strconv.Atoi(os.Getenv("DECREE_TEST_MEGABYTES"))
	m := newMove(t, 1+megabytes)
	m.migrate("--cut-over")
	if !m.etcdIsFenced() {
		t.Fatal("both serve")
	}
	m.goOn(90) // with a compaction
	m.migrate("--back")
	m.judge()
	if m.failures > 0 {
		t.Errorf("%d puts have failed", m.failures)
	}
}

// kill gives the order, and kills its command and a member when a log shows the phase. Then it repeats the order.
func (m *move) kill(phase string, ofEtcd bool, order ...string) {
	leader := m.decree.leader(m.t)
	count := func() int { text, _ := os.ReadFile(leader.log); return strings.Count(string(text), "migration phase="+phase) }
	before, command := count(), m.command(order...)
	command.Stdout, command.Stderr = os.Stdout, os.Stdout
	if err := command.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.await("the phase "+phase, func() bool { return count() > before })
	command.Process.Kill()
	command.Wait()
	if victim := m.etcd.members[len(phase)%3]; ofEtcd {
		victim.kill()
		m.goOn(5)
		startEtcd(m.t, victim)
	} else {
		leader.kill()
		m.goOn(5)
		leader.start(m.t)
	}
	m.migrate(order...)
}

func TestSlowMigrationSurvivesKills(t *testing.T) {
	m := newMove(t, 5)
	for _, ofEtcd := range []bool{false, true} {
		for _, phases := range [][2]string{{"fenced", "returning"}, {"serving", "closed"}, {"copying", "opening"}} {
			if phases[0] != "copying" && m.phase() == "passing" {
				m.migrate(m.from())
			}
			m.kill(phases[0], ofEtcd, m.from(), "--cut-over")
			if !m.etcdIsFenced() {
				t.Fatal("both serve")
			}
			m.goOn(20)
			m.kill(phases[1], ofEtcd, "--back")
			if m.etcdIsFenced() {
				t.Fatal("nobody serves")
			}
		}
	}
	m.judge()
}

// Together these writers are faster than etcd takes one txn after the other.
func TestSlowMigrationBackCatchesUpWithFastWriters(t *testing.T) {
	m := newMove(t, 1)
	m.migrate("--cut-over")
	ctx, stop := context.WithCancel(context.Background())
	var fast sync.WaitGroup
	for writer := 0; writer < 8; writer++ {
		fast.Add(1)
		go func(key string) {
			defer fast.Done()
			for ctx.Err() == nil {
				m.client.Put(ctx, key, "")
			}
		}(fmt.Sprint("fast/", writer))
	}
	m.goOn(5)
	m.migrate("--back")
	stop()
	fast.Wait()
	m.judge()
}

// A lease runs out in the fenced etcd while decree is down. Without the fence, etcd would then delete its key.
func TestSlowMigrationBackRenewsLeasesThatRanOut(t *testing.T) {
	m := &move{t: t, etcd: threeOfEtcd(t), decree: three(t)}
	m.fill(0)
	m.migrate(m.from())
	ctx := context.Background()
	m.client = m.decree.dial(t)
	lease := sure(m.client.Grant(ctx, 8)).ID
	sure(m.client.KeepAlive(ctx, lease))
	revision := sure(m.client.Put(ctx, "leased", "", clientv3.WithLease(lease))).Header.Revision
	m.migrate("--cut-over")
	for _, member := range m.decree.members {
		member.kill()
	}
	direct := m.etcd.dial(t)
	m.await("the lease runs out", func() bool { return sure(direct.TimeToLive(ctx, lease)).TTL < 0 })
	for _, member := range m.decree.members {
		member.start(t)
	}
	m.migrate("--back")
	if found := sure(direct.Get(ctx, "leased")); found.Header.Revision != revision {
		t.Errorf("etcd is at revision %d, not at %d", found.Header.Revision, revision)
	}
}

// SPDX-License-Identifier: MIT

// This file tests clients with a user and a password, over TLS.
package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// guarded starts a member on which alice may use the prefix "a/". It returns clients of root and alice.
func guarded(ctx context.Context, t *testing.T, arguments ...string) (root, alice *clientv3.Client) {
	folder := t.TempDir()
	for _, words := range [][]string{{"cert", "init"}, {"cert", "member", "n1", "127.0.0.1"}} {
		command := exec.Command(os.Getenv("DECREE"), words...)
		command.Dir = folder
		must(t, command.Run())
	}
	certs := filepath.Join(folder, "certs", "n1")
	c := launch(t, 1, append(arguments, "--bcrypt-cost", "4", "--certs", certs, "--client-cert-auth=false",
		"--client-allow-plaintext")...)
	t.Cleanup(func() { c.close(t.Failed()) })
	done := func(_ interface{}, err error) { must(t, err) }
	nobody := c.dial(t)
	for _, name := range []string{"root", "alice"} {
		done(nobody.UserAdd(ctx, name, "secret"))
		done(nobody.RoleAdd(ctx, name))
		done(nobody.UserGrantRole(ctx, name, name))
	}
	done(nobody.RoleGrantPermission(ctx, "alice", "a/", "a0", clientv3.PermissionType(clientv3.PermReadWrite)))
	done(nobody.AuthEnable(ctx))
	return login(t, c.members[0], certs, "root"), login(t, c.members[0], certs, "alice")
}

func login(t *testing.T, m *member, certs, name string) *clientv3.Client {
	ca, err := os.ReadFile(filepath.Join(certs, "ca.pem"))
	must(t, err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(ca)
	quiet := zap.NewProductionConfig()
	quiet.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + m.endpoint}, DialTimeout: patience,
		LogConfig: &quiet, TLS: &tls.Config{RootCAs: trusted}, Username: name, Password: "secret"})
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func TestRightsOfKeysLocksAndWatches(t *testing.T) {
	ctx, _ := limited(t)
	root, alice := guarded(ctx, t)
	_, err := alice.Put(ctx, "b", "")
	same(t, "a foreign key", err, rpctypes.ErrPermissionDenied)
	session, err := concurrency.NewSession(alice)
	must(t, err)
	defer session.Orphan()
	must(t, concurrency.NewMutex(session, "a/lock").Lock(ctx))
	same(t, "a foreign lock", concurrency.NewMutex(session, "b").Lock(ctx), rpctypes.ErrPermissionDenied)

	events := alice.Watch(ctx, "a/k", clientv3.WithCreatedNotify())
	<-events
	put(t, root, "a/k", "public")
	same(t, "events with the right", len((<-events).Events), 1)
	_, err = root.UserRevokeRole(ctx, "alice", "alice")
	must(t, err)
	put(t, root, "a/k", "secret")
	for response := range events {
		same(t, "events without the right", len(response.Events), 0)
		err = response.Err()
	}
	if err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("the watch ends with %v", err)
	}
}

func TestRightsOutliveATokenOnAnOpenWatch(t *testing.T) {
	ctx, _ := limited(t)
	root, alice := guarded(ctx, t, "--auth-token-ttl", "2")
	var events clientv3.WatchChan
	until(t, "a watch begins before its token expires", func() bool {
		get(t, alice, "a/k")
		events = clientv3.NewWatcher(alice).Watch(ctx, "a/k", clientv3.WithCreatedNotify())
		first := <-events
		return first.Created && first.Err() == nil
	})
	time.Sleep(3 * time.Second) // asking whether the token has expired would renew it
	_, err := root.RoleAdd(ctx, "other")
	must(t, err)
	put(t, alice, "a/k", "after a new login")
	same(t, "events", len((<-events).Events), 1)
}

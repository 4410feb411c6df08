//go:build examples

package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// certify writes the certificate of a new authority, and one that it has signed for a node.
func certify(t *testing.T) (ca, cert, key string) {
	t.Helper()
	write := func(name, kind string, der []byte) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	secret, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	authority := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	node := &x509.Certificate{SerialNumber: big.NewInt(2), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"nekton"}}
	for i, template := range []*x509.Certificate{authority, node} {
		der, err := x509.CreateCertificate(rand.Reader, template, authority, secret.Public(), secret)
		if err != nil {
			t.Fatal(err)
		}
		if path := write("cert", "CERTIFICATE", der); i == 0 {
			ca = path
		} else {
			cert = path
		}
	}
	der, err := x509.MarshalPKCS8PrivateKey(secret)
	if err != nil {
		t.Fatal(err)
	}
	return ca, cert, write("key", "PRIVATE KEY", der)
}

// A node cannot join without a certificate of the authority. When it gets one, it joins without a restart.
func TestOnlyTheCertifiedJoin(t *testing.T) {
	ca, cert, key := certify(t)
	_, other, otherKey := certify(t)
	start := func(name, cert, key string, join ...string) *nekton.Node {
		t.Helper()
		network, err := newSecure(ca, cert, key)
		if err != nil {
			t.Fatal(err)
		}
		n, err := nekton.Start(nekton.Config{Name: name, Listen: "127.0.0.1:0", Join: join, Network: network})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Kill)
		return n
	}
	a := start("a", cert, key)
	self, _ := a.Member("a")
	stranger := start("stranger", other, otherKey, self.Addr.String())
	b := start("b", cert, key, self.Addr.String())
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := b.WaitJoined(ctx); err != nil {
		t.Fatal(err)
	}
	if err := b.Set("key", "value"); err != nil {
		t.Fatal(err)
	}
	for range a.Events(ctx) {
		m, _ := a.Member("b")
		if value, _ := nekton.Get[string](m, "key"); value == "value" {
			break
		}
	}
	if ctx.Err() != nil || len(a.Members()) != 2 || len(stranger.Members()) != 1 {
		t.Errorf("a knows %v, and the stranger %v", a.Members(), stranger.Members())
	}
	for from, to := range map[string]string{cert: other, key: otherKey} {
		b, err := os.ReadFile(from)
		if err != nil || os.WriteFile(to, b, 0o600) != nil {
			t.Fatal(err)
		}
	}
	if err := stranger.WaitJoined(ctx); err != nil {
		t.Error(err)
	}
}

// Command tls sends all of a node's traffic through mutual TLS. Each node has a certificate for the name "nekton", issued by one
// certificate authority. Create a test CA and a certificate, and start two nodes in two terminals:
//
//	openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -keyout ca.key -out ca.pem
//	openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=node -CA ca.pem -CAkey ca.key -addext subjectAltName=DNS:nekton \
//	  -addext basicConstraints=critical,CA:FALSE -keyout node.key -out node.pem
//	go run ./examples/tls -listen localhost:7001
//	go run ./examples/tls -listen localhost:7002 -join localhost:7001
//
// These nodes have no UDP, and notice a crashed process only as they would a lost host: after about five seconds, instead of a fraction of
// a second. Config.Keys encrypts the traffic without that cost.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"log"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/nekton-go/nekton"
)

// secure is a nekton.Network that wraps every connection in TLS. The embedded Resolver resolves host names.
type secure struct {
	*net.Resolver
	config *tls.Config
}

// newSecure returns a network that reloads the certificate for each connection, so it can be rotated without a restart.
func newSecure(ca, cert, key string) (*secure, error) {
	pem, err := os.ReadFile(ca)
	if err != nil {
		return nil, err
	}
	authority := x509.NewCertPool()
	if !authority.AppendCertsFromPEM(pem) {
		return nil, errors.New(ca + " has no certificate")
	}
	load := func() (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(cert, key)
		return &pair, err
	}
	return &secure{net.DefaultResolver, &tls.Config{
		RootCAs: authority, ClientCAs: authority, ClientAuth: tls.RequireAndVerifyClientCert, ServerName: "nekton",
		VerifyConnection:     func(c tls.ConnectionState) error { return c.PeerCertificates[0].VerifyHostname("nekton") },
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return load() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return load() },
	}}, nil
}

func (s *secure) Listen(network, addr string) (net.Listener, error) {
	return tls.Listen(network, addr, s.config)
}

func (s *secure) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return (&tls.Dialer{Config: s.config}).DialContext(ctx, network, addr)
}

// ListenPacket reports that there is no UDP, which makes the node send its packets over TLS connections too.
func (s *secure) ListenPacket(string, string) (net.PacketConn, error) {
	return nil, errors.ErrUnsupported
}

func main() {
	ca, cert, key := flag.String("ca", "ca.pem", "`file`"), flag.String("cert", "node.pem", "`file`"), flag.String("key", "node.key", "`file`")
	listen, join := flag.String("listen", ":7946", "`address`"), flag.String("join", "", "comma-separated seed `addresses`")
	flag.Parse()
	network, err := newSecure(*ca, *cert, *key)
	if err != nil {
		log.Fatal(err)
	}
	node, err := nekton.Start(nekton.Config{Listen: *listen, Join: strings.FieldsFunc(*join, func(r rune) bool { return r == ',' }),
		Network: network})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	for e := range node.Events(ctx) {
		log.Print(e)
	}
	if err := node.Close(); err != nil {
		log.Fatal(err)
	}
}

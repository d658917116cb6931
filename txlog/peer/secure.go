package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"lockstep/txlog/cert"
)

// tlsHandshake is the first byte of a TLS connection. Our own protocol begins with magic.
const tlsHandshake = 0x16

// These fixes are part of log messages and errors on both sides.
const (
	remedyPlain  = "start the node without it with --cacert, --cert and --key, as the others (lockstep cert node makes them)"
	remedySecure = "start this node with --cacert, --cert and --key, as the other (lockstep cert node makes them)"
)

// secured is a TLS connection that is closed without a close_notify message. Sending one could
// block if the peer accepts no bytes, and frames show by themselves whether they are complete.
type secured struct {
	*tls.Conn
	tcp net.Conn
}

func (s *secured) Close() error { return s.tcp.Close() }

// receive performs the TLS handshake of an accepted connection, if TLS is on, and checks that the
// peer is a node of this cluster's authority. If it fails, the other side has been told why.
func (n *Network) receive(raw net.Conn) (net.Conn, cert.Identity, error) {
	if n.cfg.Certificates == nil {
		return raw, cert.Identity{}, nil
	}
	conn, connected, err := n.cfg.Certificates.Receive(raw)
	if err == nil {
		return &secured{conn, raw}, cert.Of(conn.ConnectionState().PeerCertificates[0]), nil
	}
	if connected {
		n.dismiss(conn, refusedCertificate, err.Error())
	}
	if err = explain(err); errors.Is(err, ErrPlain) {
		n.dismiss(raw, refusedPlain, "this node speaks TLS alone: "+remedyPlain)
	}
	return nil, cert.Identity{}, err
}

// dismiss refuses a connection whose first bytes weren't read. They are still received, because
// otherwise the system would reset the connection before the other side has read the answer.
func (n *Network) dismiss(conn net.Conn, status refusal, reason string) {
	w := welcome{Status: status, Reason: reason}
	if _, err := conn.Write(w.append(nil)); err != nil {
		return
	}
	letGo(conn)
}

// letGo reads for a moment what still arrives, until the other side closes.
func letGo(conn net.Conn) {
	_ = conn.SetReadDeadline(time.Now().Add(farewellTime))
	_, _ = io.CopyN(io.Discard, conn, farewellBytes)
}

// approach performs the TLS handshake of a connection that this node dialled, if TLS is on.
func (n *Network) approach(ctx context.Context, raw net.Conn) (net.Conn, cert.Identity, error) {
	if n.cfg.Certificates == nil {
		return raw, cert.Identity{}, nil
	}
	conn := &secured{tls.Client(raw, n.cfg.Certificates.Dial()), raw}
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, cert.Identity{}, explain(err)
	}
	return conn, cert.Of(conn.ConnectionState().PeerCertificates[0]), nil
}

// vouch checks that a node's certificate fits its id, if the cluster knows the name of the node
// with that id. It returns the reason if not, else an empty string.
func (n *Network) vouch(who cert.Identity, node uint64) string {
	if n.cfg.Certificates == nil || n.cfg.Name == nil {
		return ""
	}
	if name, known := n.cfg.Name(node); known && name != who.Name {
		return fmt.Sprintf("the certificate is that of %s, and node %s is %s", who, nodeText(node), name)
	}
	return ""
}

// explain translates an error of a TLS handshake and adds the fix.
func explain(err error) error {
	var record tls.RecordHeaderError
	text := err.Error()
	switch {
	case errors.As(err, &record) && strings.HasPrefix(string(record.RecordHeader[:]), magic):
		return fmt.Errorf("%w: %s", ErrPlain, remedyPlain)
	case errors.Is(err, cert.ErrRevoked):
		return fmt.Errorf("%w: %w; if the node is to come back, lockstep cert node makes it another", ErrUntrusted, err)
	case errors.Is(err, cert.ErrUnfit):
		return fmt.Errorf("%w: %w", ErrUntrusted, err)
	case errors.As(err, &record):
		return fmt.Errorf("%w: %w", ErrIncompatible, err)
	case strings.Contains(text, "authority"), strings.Contains(text, "certificate"):
		// TLS reports only a single word if the other side refuses.
		return fmt.Errorf("%w: %w; all nodes need certificates of the authorities in the others' --cacert that have not ended: lockstep cert show FILE tells", ErrUntrusted, err)
	}
	return fmt.Errorf("TLS handshake: %w", err)
}

// explainLate does the same for errors after the handshake. In TLS 1.3 the side that dialled
// finishes before the other has checked its certificate.
func (n *Network) explainLate(err error) error {
	if n.cfg.Certificates == nil || !strings.Contains(err.Error(), "tls: ") {
		return err
	}
	return explain(err)
}

// mistrusts reports whether an error is about TLS or certificates. Such errors need someone to act.
func mistrusts(err error) bool {
	return errors.Is(err, ErrUntrusted) || errors.Is(err, ErrPlain) || errors.Is(err, ErrSecure)
}

// complain logs that a node can't be connected because of certificates or TLS.
func (n *Network) complain(message, remote string, err error) {
	var reason any = err
	if errors.Is(err, cert.ErrRevoked) {
		reason = err.Error() // as text it sets the line apart from repeated ones; only this cluster's authority can have written its name
	}
	n.cfg.Log.Warn(message, "remote", remote, "reason", reason)
}

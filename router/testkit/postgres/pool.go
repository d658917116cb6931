package postgres

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// Pool starts a PgBouncer with a pool_mode, which ends with the test. Of the result, only URL, Connect and
// Query may be used. Without PgBouncer, the test is skipped.
func (s *Server) Pool(t testing.TB, mode string) *Server {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/pgbouncer")
	}
	if err != nil {
		t.Skip("PgBouncer is not installed: apt-get install pgbouncer")
	}
	port, err := ports.Take()
	if err != nil {
		t.Fatal(err)
	}
	const settings = `[databases]
postgres = host=127.0.0.1 port=%d user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = %s
`
	file := filepath.Join(s.dir, mode+".ini")
	if err := os.WriteFile(file, fmt.Appendf(nil, settings, s.port, port, mode), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, file)
	cmd.SysProcAttr = attributes(s.as)
	ended, err := start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		<-ended
	})
	wait.Until(t, "PgBouncer listens", func() (string, bool) {
		conn, err := net.Dial("tcp", ports.Address(port))
		return fmt.Sprint(err), err == nil && conn.Close() == nil
	})
	return &Server{port: port}
}

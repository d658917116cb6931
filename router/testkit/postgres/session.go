package postgres

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Session is a connection that answers like psql -At.
type Session struct{ conn *pgconn.PgConn }

// Connect connects as the superuser, in the time zone UTC.
func (s *Server) Connect(ctx context.Context) (*Session, error) {
	conn, err := pgconn.Connect(ctx, s.URL("postgres", "postgres")+"&timezone=UTC")
	return &Session{conn}, err
}

// Query runs statements. It returns a line for each row, with | between the values and NULL for null.
func (s *Session) Query(ctx context.Context, statements string) (string, error) {
	results, err := s.conn.Exec(ctx, statements).ReadAll()
	var lines []string
	for _, r := range results {
		for _, row := range r.Rows {
			values := make([]string, len(row))
			for i, v := range row {
				if values[i] = string(v); v == nil {
					values[i] = "NULL"
				}
			}
			lines = append(lines, strings.Join(values, "|"))
		}
	}
	return strings.Join(lines, "\n"), err
}

// Close ends the session, and undoes its open transaction.
func (s *Session) Close() { _ = s.conn.Close(context.Background()) }

// Query runs statements in a session of their own.
func (s *Server) Query(ctx context.Context, statements string) (string, error) {
	session, err := s.Connect(ctx)
	if err != nil {
		return "", err
	}
	defer session.Close()
	return session.Query(ctx, statements)
}

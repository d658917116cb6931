package push

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	// maxResponseBytes is how much of a response is read, so that its connection can be reused.
	maxResponseBytes = 64 << 10
	maxReasonBytes   = 300
)

// webhook is a Target that this node may call, with the values of its secrets.
type webhook struct {
	client  *http.Client
	url     string
	header  http.Header
	key     []byte // nil if requests are not signed
	timeout time.Duration
}

// newWebhook returns an error if the node's configuration lacks the host or a secret.
func newWebhook(cfg *Config, client *http.Client, c *Consumer) (*webhook, error) {
	if err := cfg.Allow.Host(c.Target.URL); err != nil {
		return nil, err
	}
	w := &webhook{client: client, url: c.Target.URL, timeout: c.Timeout, header: http.Header{"User-Agent": {"lockstep"}}}
	for name, text := range c.Target.Headers {
		value, err := cfg.Secrets.expand(text)
		if err != nil {
			return nil, err
		}
		w.header.Set(name, value)
	}
	w.header.Set("Content-Type", "application/json")
	if c.Target.Secret != "" {
		key, err := cfg.Secrets.key(c.Target.Secret)
		if err != nil {
			return nil, err
		}
		w.key = key
	}
	return w, nil
}

// delivery is the body of a request.
type delivery struct {
	Group    string `json:"group"`
	Topic    string `json:"topic"`
	Consumer string `json:"consumer"`
	Message
}

// id is the same in every attempt. It names the consumer too, because several may share a receiver.
// It has no dots, which separate the signed parts.
func (d *delivery) id() string {
	id := d.Group + "/" + d.Topic + "/" + d.Consumer + "/" + url.PathEscape(d.ID)
	if d.Dead != nil && d.Dead.ID == d.ID { // a letter from before format 7 may share that id with others
		id += fmt.Sprintf("/%d-%d", d.Revision, d.Offset)
	}
	return strings.ReplaceAll(id, ".", "%2E")
}

// failure describes a request that was not answered with 2xx.
type failure struct {
	reason     string
	status     int           // 0 if there was no response
	retryAfter time.Duration // what the receiver asked for
}

// goneSuffix ends the reason for a 410 Gone that pauses the consumer. Groups store it, so it must not change.
const goneSuffix = ", which asks for no more messages"

// WasGone reports whether a consumer's last error was the response 410 Gone.
func WasGone(lastError string) bool { return strings.HasSuffix(lastError, goneSuffix) }

// unavailable reports whether other messages would probably fail too.
func (f *failure) unavailable() bool {
	switch f.status {
	case 0, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// post makes one attempt. It returns nil if the receiver accepted the message.
func (w *webhook) post(ctx context.Context, d *delivery) *failure {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	req, err := w.request(ctx, d)
	if err != nil {
		return &failure{reason: reasonOf(err)}
	}
	resp, err := w.client.Do(req)
	if errors.Is(err, context.DeadlineExceeded) {
		return &failure{reason: fmt.Sprintf("%s did not answer within the lease of %v", req.URL.Host, w.timeout)}
	}
	if err != nil {
		return &failure{reason: req.URL.Host + " did not answer: " + reasonOf(err)}
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, maxResponseBytes) // only the status counts
	if resp.StatusCode/100 == 2 {
		return nil
	}
	reason := strings.TrimSpace(fmt.Sprintf("%s answered %d %s", req.URL.Host, resp.StatusCode, http.StatusText(resp.StatusCode)))
	if resp.StatusCode/100 == 3 {
		reason += "; redirects are not followed: give the consumer the final URL"
	}
	return &failure{reason: reason, status: resp.StatusCode, retryAfter: retryAfter(resp.Header.Get("Retry-After"), time.Now())}
}

func (w *webhook) request(ctx context.Context, d *delivery) (*http.Request, error) {
	body, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	id, timestamp := d.id(), strconv.FormatInt(time.Now().Unix(), 10)
	req.Header = w.header.Clone()
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", timestamp)
	if w.key != nil {
		req.Header.Set("Webhook-Signature", sign(w.key, id, timestamp, body))
	}
	return req, nil
}

// sign returns the signature that Standard Webhooks specifies.
func sign(key []byte, id, timestamp string, body []byte) string {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(id + "." + timestamp + "."))
	h.Write(body)
	return "v1," + base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// reasonOf describes an error without the URL, whose path may be confidential.
func reasonOf(err error) string {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	text := err.Error()
	if strings.Contains(text, "malformed ") || strings.Contains(text, "transport connection broken") && strings.Contains(text, `"`) {
		return "its answer is not valid HTTP" // the library quotes it, and it may echo the message
	}
	return strings.ToValidUTF8(text[:min(len(text), maxReasonBytes)], "")
}

// retryAfter reads a Retry-After header, which has seconds or a date.
func retryAfter(text string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(text); err == nil {
		return min(max(at.Sub(now), 0), maxRetryAfter)
	}
	return 0
}

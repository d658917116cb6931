package tasks

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	stdjson "encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

const (
	// webhookTime is the timeout of a webhook, the same as GitHub's.
	webhookTime = 10 * time.Second
	// maxAnswerBytes limits how much of an HTTP response is read.
	maxAnswerBytes = 512
)

// notice is the document that a webhook gets.
type notice struct {
	Event   string             `json:"event"` // assigned or released
	Task    string             `json:"task"`
	Slot    string             `json:"slot"` // the task's name in expect_task
	Group   string             `json:"group"`
	Epoch   uint64             `json:"epoch"`
	Reason  string             `json:"reason"`
	Node    string             `json:"node"`
	Server  string             `json:"server"` // the node's HTTP address
	Time    time.Time          `json:"time"`
	Labels  map[string]string  `json:"labels"`
	Payload stdjson.RawMessage `json:"payload"`
}

// callWebhook makes one call. It returns the failure, or "" for a 2xx response.
func (r *Runner) callWebhook(ctx context.Context, c *Call) string {
	d := c.Held.Definition
	labels := d.Labels
	if labels == nil {
		labels = map[string]string{}
	}
	body, err := stdjson.Marshal(notice{
		Event: c.Event, Task: SlotOf(c.Held.Task), Slot: c.Held.Task, Group: c.Held.Group, Epoch: c.Held.Epoch, Reason: c.Reason,
		Node: r.cfg.Node, Server: r.cfg.Server, Time: time.Now().UTC().Truncate(time.Millisecond),
		Labels: labels, Payload: stdjson.RawMessage(compact(d.Payload)),
	})
	if err != nil {
		return err.Error()
	}
	ctx, cancel := context.WithTimeout(ctx, webhookTime)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, d.Webhook, bytes.NewReader(body))
	if err != nil {
		return err.Error()
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "lockstep")
	req.Header.Set("X-Lockstep-Event", c.Event)
	// Every attempt has the same value, so that receivers can detect duplicates.
	req.Header.Set("X-Lockstep-Delivery", c.Held.Group+"/"+c.Held.Task+"/"+strconv.FormatUint(c.Held.Epoch, 10)+"/"+c.Event)
	if len(r.cfg.Secret) > 0 {
		req.Header.Set("X-Lockstep-Signature-256", Sign(r.cfg.Secret, body))
	}
	how, unquoted := ask(r.webhooks, req, 200, 299, nil)
	if how != unquoted {
		return r.quoteCheck(&c.Held, unquoted, how)
	}
	return how
}

// Sign gives the signature of a webhook's body, in the form of GitHub's
// X-Hub-Signature-256: "sha256=" and the HMAC-SHA-256 in hexadecimal.
func Sign(secret, body []byte) string {
	h := hmac.New(sha256.New, secret)
	h.Write(body)
	return "sha256=" + hex.EncodeToString(h.Sum(nil))
}

// ask sends a request. It returns the failure, or "" if the status is in range. unquoted is the failure
// without any text that the server has sent.
func ask(client *http.Client, req *http.Request, least, most int, m mask) (how, unquoted string) {
	asked := fmt.Sprintf("%s %s: ", req.Method, req.URL)
	resp, err := client.Do(req)
	if err != nil {
		var u *url.Error
		if errors.As(err, &u) {
			err = u.Err
		}
		text := err.Error() // it quotes an answer that is not HTTP
		how = asked + m.hide(text, len(text), false)
		if _, network := errors.AsType[net.Error](err); network || errors.Is(err, io.EOF) {
			return how, how
		}
		return how, asked + "no usable answer"
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, int64(maxAnswerBytes+m.reach())))
	if resp.StatusCode < least || resp.StatusCode > most {
		status, text := m.hide(resp.Status, len(resp.Status), false), m.hide(string(body), maxAnswerBytes, err != nil)
		return oneLine(fmt.Sprintf("%sanswered %s %s", asked, status, text)),
			oneLine(fmt.Sprintf("%sanswered %d %s", asked, resp.StatusCode, http.StatusText(resp.StatusCode)))
	}
	return "", ""
}

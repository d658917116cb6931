package router

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"io"
	"regexp"

	"github.com/valyala/fasthttp"

	"lockstep/engine/file"
	"lockstep/router/api"
	"lockstep/router/compress"
)

// The fields with hashes (RFC 9530). The first is about the whole file, the second about one body.
// Both cover the compressed bytes of a compressed body.
const (
	headerReprDigest    = "Repr-Digest"
	headerContentDigest = "Content-Digest"
)

var sha256Digest = regexp.MustCompile(`(?i)(?:^|,)\s*sha-256=(?::([^:]*):)?`)

func badDigest(name string) *api.Problem {
	return api.Malformed(name, "write sha-256=:BASE64: with the one hash of the file")
}

// digestIn returns the SHA-256 in all lines of a field, or zero. After the body, they include the trailer.
func digestIn(h *fasthttp.RequestHeader, name string) (digest file.Hash, p *api.Problem) {
	for _, line := range h.PeekAll(name) {
		if found := sha256Digest.FindSubmatch(line); found != nil {
			given, ok := parseHash(base64.StdEncoding.DecodeString(string(found[1])))
			if !ok || digest != (file.Hash{}) && given != digest {
				return digest, badDigest(name)
			}
			digest = given
		}
	}
	return digest, nil
}

// expectedHash returns the hash that the head of a request gives for the whole file, if any. whole
// means that the body has all of that file.
func expectedHash(rq *Request, whole bool) (want file.Hash, p *api.Problem) {
	h := &rq.HTTP.Request.Header
	for _, name := range []string{"Content-MD5", "Digest"} {
		if h.Peek(name) != nil {
			return want, api.Malformed(name, "it is not checked; send the file's SHA-256 as Repr-Digest, or in the parameter sha256")
		}
	}
	if h.Peek(headerContentDigest) != nil && !whole {
		return want, api.Malformed(headerContentDigest, "only whole files are checked; send the file's SHA-256 as Repr-Digest")
	}
	if args := rq.HTTP.QueryArgs(); args.Has("sha256") {
		var ok bool
		if want, ok = parseHash(hex.DecodeString(string(args.Peek("sha256")))); !ok {
			return want, api.Malformed("sha256", "write 64 hexadecimal digits, as sha256sum prints them; all zeros are no hash")
		}
	}
	for _, name := range []string{headerReprDigest, headerContentDigest} {
		switch given, p := digestIn(h, name); {
		case h.Peek(name) == nil:
		case p != nil || given == file.Hash{}:
			return want, badDigest(name)
		case whole && rq.encoding != compress.Identity: // only the end of the body shows what it covers
		case want != file.Hash{} && given != want:
			return want, badDigest(name)
		default:
			want = given
		}
	}
	return want, nil
}

// hashBody hashes a body as it is sent, if a digest can cover it and it differs from the file.
func (u *uploader) hashBody() {
	h := &u.HTTP.Request.Header
	announced := h.Peek(headerReprDigest) != nil || h.Peek(headerContentDigest) != nil
	if (u.encoding != compress.Identity || u.part.given) && (h.ContentLength() == -1 || announced && !u.part.given) {
		u.sent = sha256.New()
		u.body = io.TeeReader(u.body, u.sent)
	}
}

// checkDigests compares the digests with a body that has ended. Those that describe the plain file
// become a term of the upload, so the log checks them.
func (u *uploader) checkDigests() *api.Problem {
	want := &u.next.Step.SHA256
	for _, name := range []string{headerReprDigest, headerContentDigest} {
		given, p := digestIn(&u.HTTP.Request.Header, name)
		if p != nil {
			return p
		}
		// Repr-Digest may also be that of the plain file, which is what a download has.
		ofBody, ofFile := name == headerContentDigest || !u.part.given, name == headerReprDigest || u.sent == nil
		switch {
		case given == file.Hash{}, ofBody && u.sent != nil && given == file.Hash(u.sent.Sum(nil)):
		case ofFile && (*want == file.Hash{} || *want == given):
			*want = given
		default:
			return &api.Problem{Code: file.CodeChecksum, Detail: name + " is not the SHA-256 of what has arrived, or contradicts another hash; upload it again"}
		}
	}
	return nil
}

// presumedHash returns the Repr-Digest in the head of a compressed body, if that is the only hash of an
// upload that can be continued. Only the end of the body shows what it covers. Until then the log takes
// it for the hash of the file, so that no continuation completes other content, even after a crash.
func (u *uploader) presumedHash() (given file.Hash) {
	if u.keyed && u.next.Step.SHA256 == (file.Hash{}) {
		given, _ = digestIn(&u.HTTP.Request.Header, headerReprDigest) // expectedHash has checked it
	}
	return given
}

// finishPieces finishes an upload that has all its data. It withdraws a presumed hash that has turned
// out to be that of the compressed bytes.
func (u *uploader) finishPieces() *api.Problem {
	want := &u.next.Step.SHA256
	withdraws := u.presumed != (file.Hash{}) && *want == u.presumed && *want == file.Hash(u.sent.Sum(nil))
	if withdraws {
		*want = file.Hash{}
		if _, p := u.write(file.Seal(), nil); p != nil {
			return u.overtaken(p)
		}
	}
	u.sum = u.state.SHA256
	p := u.finish(file.Step{Offset: u.state.Received}, nil)
	if withdraws && p != nil && p.Code == file.CodeChecksum {
		p.Detail += "; below format 7, a Repr-Digest of the compressed bytes needs the file's hash in the parameter sha256"
	}
	return p
}

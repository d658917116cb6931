package backups

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// credentialsAge is how often credentials are reloaded, or how long before they expire.
const credentialsAge = time.Minute

// Server configures access to an S3 server. Empty fields come from the usual variables and files,
// such as AWS_ENDPOINT_URL and ~/.aws/credentials.
type Server struct {
	Endpoint string // https://HOST, or https://HOST/PATH
	Region   string
	// Credentials is a file with keys in the form of ~/.aws/credentials. It is read again when
	// it is a minute old, so that keys can be replaced.
	Credentials string
	// MachineRole uses the cloud credentials of the machine, container or web identity, and no
	// others. Without it, they are the last resort, and only for the default endpoint at Amazon.
	MachineRole bool
}

// login loads credentials on demand, and again when they expire.
type login struct {
	from   Server
	amazon bool
	until  time.Time
}

// IsExpired reports whether the credentials must be reloaded.
func (l *login) IsExpired() bool { return time.Now().After(l.until) }

// Retrieve is RetrieveWithCredContext without a context.
func (l *login) Retrieve() (credentials.Value, error) { return l.RetrieveWithCredContext(nil) }

// RetrieveWithCredContext finds credentials. Having none is not an error, because a bucket can be
// public.
func (l *login) RetrieveWithCredContext(cc *credentials.CredContext) (v credentials.Value, err error) {
	l.until = time.Now().Add(credentialsAge)
	if l.from.Credentials != "" {
		v, err = (&credentials.FileAWSCredentials{Filename: l.from.Credentials}).RetrieveWithCredContext(cc)
		if err != nil || v.AccessKeyID == "" { // the error may quote a secret
			return v, fmt.Errorf("%s holds no keys for the bucket: it needs a line [default], and below it aws_access_key_id = … and aws_secret_access_key = …", l.from.Credentials)
		}
		return v, nil
	}
	if !l.from.MachineRole {
		for _, p := range []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}} {
			if v, err := p.RetrieveWithCredContext(cc); err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
				return v, nil
			}
		}
	}
	// A web identity and a container's role are announced by variables, a machine's is not.
	announced := os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" || os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "" || os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != ""
	optional := !l.from.MachineRole && !announced // the machine may have no role
	anonymous := credentials.Value{SignerType: credentials.SignatureAnonymous}
	if !l.from.MachineRole && !l.amazon || optional && strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		return anonymous, nil
	}
	role := &credentials.IAM{Client: &http.Client{Timeout: 10 * time.Second}, Region: l.from.Region}
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
	} else if !announced {
		role.Endpoint = os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")
	}
	if v, err = role.RetrieveWithCredContext(cc); err != nil {
		if optional {
			return anonymous, nil
		}
		return v, fmt.Errorf("the role of this machine gives no credentials for the bucket: %w", err)
	}
	if l.until = v.Expiration.Add(-credentialsAge); v.Expiration.IsZero() {
		l.until = time.Now().Add(credentialsAge)
	}
	return v, nil
}

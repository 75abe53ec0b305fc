package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/internal/foundation/signon/signontest"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

const (
	signOnAdmin  = " --kubeconfig certs/operator/root/kubeconfig"
	signOnServer = `
name: a
region: east
center: a
dataDir: data
listen: {raft: %q, grpc: %q, api: %q, admin: %q, console: %q}
servers: [{name: a, region: east, center: a, raft: %[1]q, grpc: %[2]q}]
certificates: {cert: server.pem, key: server.key, ca: ca.pem}
raftCertificates: {cert: raft.pem, key: raft.key, ca: raft-ca.pem}
apiClientCA: operators.pem
console: {url: "https://%[5]s/", cert: server.pem, key: server.key, clientID: pentad}
issuers:
- issuer: {url: %q, certificateAuthority: %q, audiences: [pentad, console], audienceMatchPolicy: MatchAny}
  claimMappings: {username: {claim: email}, groups: {claim: groups}}
`
	signOnRoles = `apiVersion: pentad.dev/v1alpha1
kind: Estate
metadata: {name: estate}
spec: {members: [{group: "oidc:sre", roles: [admin]}]}
`
)

// signOnDesk is a user's directory and browser, with a provider and a server process.
type signOnDesk struct {
	*testing.T
	dir, api, admin, console string
	provider                 *signontest.Provider
	browser                  *http.Client
	// secrets must not appear in the server's logs.
	secrets []string
}

// newSignOnDesk also makes the test parallel.
func newSignOnDesk(t *testing.T) *signOnDesk {
	suite.Need(t, suite.Command("kubectl", "kubectl 1.24 or later, or build tools/kubectl"))
	console := loopback.Address(t)
	d := &signOnDesk{T: t, dir: memoryDir(t), api: loopback.Address(t), admin: loopback.Address(t), console: "https://" + console}
	d.provider = signontest.Start(t, d.console+"/callback")
	d.write("server.yaml", fmt.Sprintf(signOnServer, loopback.Address(t), loopback.Address(t), d.api, d.admin, console, d.provider.Issuer, d.provider.CA))
	d.write("sso.pem", "\ufeff"+strings.ReplaceAll(d.provider.CA, "\n", "\r\n"))
	d.write("roles.yaml", signOnRoles)
	d.prints("pentad certs init --domain pentad.example server.yaml", "certs/server/a")
	d.prints("pentad certs issue operator root --group pentad:admins", "made for")

	var log strings.Builder
	server := d.command("pentad server --config ../../../server.yaml --log-level debug")
	server.Dir, server.Stderr = filepath.Join(d.dir, "certs/server/a"), &log
	d.check(server.Start())
	t.Cleanup(func() {
		_ = server.Wait() // the test's context has ended it
		if all := log.String() + d.read("certs/server/a/data/audit.log"); strings.Contains(all, "eyJ") || !strings.Contains(all, signontest.User) {
			t.Error("the logs must name the user, and have no token")
		}
		d.hasNoSecret(log.String() + d.read("certs/server/a/data/audit.log"))
		if t.Failed() {
			t.Log(log.String())
		}
	})
	d.browser = d.provider.Server.Client()
	d.browser.Jar, _ = cookiejar.New(nil)
	d.browser.Timeout = 2 * time.Minute
	d.browser.Transport.(*http.Transport).TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(d.read("certs/server/a/ca.pem")))

	settleInParallel(t, d.admin)
	d.prints("kubectl get --raw /readyz"+signOnAdmin, "^ok")
	return d
}

func (d *signOnDesk) check(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *signOnDesk) write(name, text string) {
	d.check(os.WriteFile(filepath.Join(d.dir, name), []byte(text), 0o600))
}

func (d *signOnDesk) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(d.dir, name))
	return string(data)
}

func (d *signOnDesk) command(line string) *exec.Cmd {
	words := strings.Fields(line)
	cmd := exec.CommandContext(d.Context(), words[0], words[1:]...)
	cmd.Dir, cmd.Env = d.dir, append(os.Environ(), "HOME="+d.dir, "XDG_CACHE_HOME="+d.dir, "KUBECONFIG=pentad.yaml", "BROWSER=true")
	return cmd
}

// prints repeats a command until its output matches a pattern.
func (d *signOnDesk) prints(line, pattern string) {
	d.Helper()
	await.Poll{Within: time.Minute, Every: 500 * time.Millisecond}.MustSucceed(d, line, func() error {
		out, err := d.command(line).CombinedOutput()
		if regexp.MustCompile(pattern).Match(out) {
			return nil
		}
		return errors.Join(fmt.Errorf("got %s, want %q", out, pattern), err)
	})
}

func (d *signOnDesk) grantRole() {
	d.prints("kubectl apply --validate=false -f roles.yaml"+signOnAdmin, "estate (created|unchanged)")
}

func (d *signOnDesk) open(method, link string, header ...string) *http.Response {
	d.Helper()
	r, err := http.NewRequest(method, link, nil)
	d.check(err)
	if len(header) > 0 {
		r.Header.Set(header[0], header[1])
	}
	response, err := d.browser.Do(r)
	d.check(err)
	d.Cleanup(func() { _ = response.Body.Close() })
	return response
}

func (d *signOnDesk) shows(response *http.Response, want string) {
	d.Helper()
	if page, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(page), want) || strings.Contains(string(page), "eyJ") {
		d.Fatalf("%s: got %v: %s, want %q and no token", response.Request.URL, err, page, want)
	}
}

// login runs pentad login, and does in the browser what it asks for.
func (d *signOnDesk) login(flags string) {
	d.Helper()
	cmd, printed := d.command("pentad login "+flags), ""
	out, err := cmd.StdoutPipe()
	d.check(err)
	cmd.Stderr = cmd.Stdout
	d.check(cmd.Start())
	for lines := bufio.NewScanner(out); lines.Scan(); printed += lines.Text() + "\n" {
		if strings.HasPrefix(lines.Text(), "https://") {
			d.shows(d.open("GET", lines.Text()), "close this page")
		} else if device := regexp.MustCompile(`open (\S+) and enter the code (\S+)`).FindStringSubmatch(lines.Text()); device != nil {
			d.open("GET", device[1]+"?user_code="+device[2])
		}
	}
	if err := cmd.Wait(); err != nil || !strings.Contains(printed, "Signed in as "+signontest.User) || strings.Contains(printed+d.read("pentad.yaml"), "eyJhbGci") {
		d.Fatalf("got %v: %s", err, printed)
	}
}

// expire marks the saved token as expired, and returns the name of its file.
func (d *signOnDesk) expire() string {
	files, _ := filepath.Glob(filepath.Join(d.dir, "pentad/tokens/*.json"))
	if info, err := os.Stat(strings.Join(files, " ")); err != nil || info.Mode() != 0o600 {
		d.Fatalf("want one private file of tokens, got %q: %v", files, err)
	}
	var tokens signon.Tokens
	name := strings.TrimPrefix(files[0], d.dir)
	d.check(json.Unmarshal([]byte(d.read(name)), &tokens))
	tokens.Expires = time.Now()
	data, _ := json.Marshal(tokens)
	d.write(name, string(data))
	return name
}

func TestLoginKeepsAClientsSecretForRenewals(t *testing.T) {
	d := newSignOnDesk(t)
	d.grantRole()
	d.login(fmt.Sprintf("--kubeconfig pentad.yaml --ca certs/server/a/ca.pem --issuer-ca sso.pem --device --server %s "+
		"--issuer %s --client-id %s --client-secret %s",
		d.api, d.provider.Issuer, signontest.ConfidentialID, signontest.ConfidentialSecret))

	d.expire()
	d.prints("kubectl label estate estate by=alice --overwrite", "labeled")
}

func TestLoginServesKubectlAndPentad(t *testing.T) {
	d := newSignOnDesk(t)
	d.grantRole()
	flags := "--ca certs/server/a/ca.pem --issuer-ca sso.pem --listen 127.0.0.1:0 --server " + d.api + " --issuer " + d.provider.Issuer
	d.prints("pentad login "+flags+signOnAdmin, "exists: name a new file")
	d.prints("pentad login"+signOnAdmin, "doesn't use pentad login")
	d.login(flags + " --kubeconfig pentad.yaml")
	d.prints("kubectl label estate estate by=alice --overwrite --context a", "labeled")
	d.prints("pentad doctor -o json", "has saved the current keys")

	d.expire()
	before := d.provider.Refreshes.Load()
	var together sync.WaitGroup
	for range 4 {
		together.Go(func() {
			if out, err := d.command("kubectl get --raw /version").CombinedOutput(); err != nil {
				t.Errorf("a concurrent renewal: %v: %s", err, out)
			}
		})
	}
	if together.Wait(); d.provider.Refreshes.Load() != before+1 {
		t.Errorf("got %d renewals, want 1", d.provider.Refreshes.Load()-before)
	}

	file := d.expire()
	copied := d.read(file)
	d.prints("pentad logout", "deleted")
	d.prints("kubectl get estates", "you are not signed in")
	d.write(file, copied)
	d.prints("pentad status", "can't be renewed: the provider refuses")
	d.login("--device")

	d.provider.Down.Store(true)
	d.prints("pentad doctor", "last known keys")
	d.shows(d.open("GET", "http://"+d.admin+"/metrics"), fmt.Sprintf("pentad_server_issuer_keys{issuer=%q} 1", d.provider.Issuer))
	d.expire()
	for _, line := range []string{"kubectl get estates", "pentad status", "pentad login"} {
		d.prints(line, "personal certificate")
	}
	d.prints("pentad logout", "(?s)deleted.*Warning: a copy")
	const personal = "kubectl get estates -o name --kubeconfig certs/operator/alice@bank.example/kubeconfig"
	d.prints("pentad certs issue operator alice@bank.example --group oidc:sre", "made for")
	d.prints(personal, "estate.pentad.dev/estate")
	d.prints("pentad certs revoke operator alice@bank.example"+signOnAdmin, "is revoked")
	d.prints(personal, "revoked|must be logged in")
}

func TestServersServeTheConsoleOnlyWhileAUserIsSignedIn(t *testing.T) {
	const signedOut = "You are not signed in"
	d := newSignOnDesk(t)
	d.shows(d.open("GET", d.console+"/stores"), "/sign-in?next=%2Fstores")
	d.shows(d.open("GET", d.console+"/callback?code=a&state=b"), "another browser")
	d.shows(d.open("GET", d.console+"/sign-in"), "has no role")
	d.grantRole()

	page := d.open("GET", d.console+"/sign-in?next=//stores")
	d.shows(page, "Sign out")
	cookie := page.Request.Response.Cookies()[1]
	if page.Request.URL.String() != d.console+"/stores" || !strings.HasPrefix(cookie.Name, "__Host-") || !cookie.HttpOnly || !cookie.Secure ||
		cookie.SameSite != http.SameSiteLaxMode {
		t.Errorf("got the page %s and the cookie %s", page.Request.URL, cookie)
	}
	d.shows(d.open("GET", "https://"+d.api+"/pentad/status"), "Unauthorized") // the browser sends the cookie to all ports
	d.shows(d.open("POST", d.console+"/sign-out", "Sec-Fetch-Site", "same-site"), "cross-origin")
	d.shows(d.open("POST", d.console+"/sign-out"), signedOut)
	d.shows(d.open("GET", d.console, "Cookie", cookie.Name+"="+cookie.Value), signedOut)

	d.shows(d.open("GET", d.console+"/sign-in"), "Sign out")
	d.provider.Down.Store(true)
	d.shows(d.open("GET", d.console+"/sign-in"), "personal certificate")
	stream := d.open("GET", d.console+"/stores", "Accept", "text/event-stream")
	d.prints("pentad certs revoke operator alice@bank.example"+signOnAdmin, "is revoked")
	d.shows(stream, "data: ") // reads until the stream ends
	d.shows(d.open("GET", d.console), signedOut)
}
